/*
 * zenoh in the benchmark `link`. On a congested link, the publisher of pictures drops them, and
 * that of commands blocks. Both have the default priority.
 */

#include "link.h"
#include "zenoh-session.h"

#define PORT 7447

static void send_on(struct stream *stream, uint8_t *content)
{
    z_owned_publisher_t *publisher = stream->end;
    z_owned_bytes_t copy;
    z_bytes_copy_from_buf(&copy, content, stream->bytes);
    if (z_publisher_put(z_loan(*publisher), z_move(copy), NULL) != Z_OK)
        fail("could not send");
}

static void receive(z_loaned_sample_t *sample, void *stream)
{
    double sent_at = 0;
    z_bytes_reader_t reader = z_bytes_get_reader(z_sample_payload(sample));
    z_bytes_reader_read(&reader, (uint8_t *) &sent_at, sizeof sent_at);
    tell_arrival(stream, z_bytes_len(z_sample_payload(sample)), sent_at);
}

static void subscribe(const z_loaned_session_t *session, struct stream *stream)
{
    z_view_keyexpr_t key;
    z_view_keyexpr_from_str(&key, stream->event);
    z_owned_closure_sample_t callback;
    z_closure(&callback, receive, NULL, stream);
    if (z_declare_background_subscriber(session, z_loan(key), z_move(callback), NULL) != Z_OK)
        fail("could not declare");
}

static void publish(const z_loaned_session_t *session, struct stream *stream, z_congestion_control_t control)
{
    z_view_keyexpr_t key;
    z_view_keyexpr_from_str(&key, stream->event);
    z_publisher_options_t options;
    z_publisher_options_default(&options);
    options.congestion_control = control;

    z_owned_publisher_t *publisher = malloc(sizeof *publisher);
    if (z_declare_publisher(session, publisher, z_loan(key), &options) != Z_OK)
        fail("could not declare");
    await_subscriber(z_loan(*publisher));
    stream->end = publisher;
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "version") == 0) {
        puts(ZENOH_C);
        return 0;
    }
    read_task(argc, argv);
    int is_robot = strcmp(argv[1], "robot") == 0;
    char endpoint[64];
    snprintf(endpoint, sizeof endpoint, "tcp/%s:%d", argv[2], PORT);
    const z_loaned_session_t *session = open_session(endpoint, !is_robot);

    if (is_robot) {
        publish(session, &pictures, Z_CONGESTION_CONTROL_DROP);
        publish(session, &commands, Z_CONGESTION_CONTROL_BLOCK);
    } else {
        subscribe(session, &pictures);
        subscribe(session, &commands);
    }
    tell_ready(endpoint);

    if (is_robot)
        send_streams();
    await_end();
}
