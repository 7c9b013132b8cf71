/*
 * libzmq in the benchmark `link`: PUSH to PULL. The sockets for pictures have CONFLATE, and the
 * commands have a connection of their own. The SETTING of link.h is the SNDBUF for pictures.
 */

#include <zmq.h>

#include "link.h"

#define PICTURE_PORT 5555
#define COMMAND_PORT 5556

static void send_on(struct stream *stream, uint8_t *content)
{
    if (zmq_send(stream->end, content, stream->bytes, 0) < 0)
        fail("could not send");
}

static void *receive_stream(void *argument)
{
    struct stream *stream = argument;
    for (;;) {
        /* The library cuts the message to the buffer, and returns its whole size. */
        double sent_at;
        int size = zmq_recv(stream->end, &sent_at, sizeof sent_at, 0);
        if (size < 0)
            fail("could not receive");
        tell_arrival(stream, size, sent_at);
    }
    return NULL;
}

static void set_option(void *socket, int option, int value)
{
    if (zmq_setsockopt(socket, option, &value, sizeof value) < 0)
        fail("could not set an option");
}

static void attach(void *socket, int is_robot, const char *address, int port)
{
    char endpoint[64];
    snprintf(endpoint, sizeof endpoint, "tcp://%s:%d", address, port);
    if ((is_robot ? zmq_connect(socket, endpoint) : zmq_bind(socket, endpoint)) < 0)
        fail("could not open a socket");
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "version") == 0) {
        int major, minor, patch;
        zmq_version(&major, &minor, &patch);
        printf("%d.%d.%d\n", major, minor, patch);
        return 0;
    }
    read_task(argc, argv);
    int is_robot = strcmp(argv[1], "robot") == 0;
    const char *address = argv[2];

    void *context = zmq_ctx_new();
    pictures.end = zmq_socket(context, is_robot ? ZMQ_PUSH : ZMQ_PULL);
    commands.end = zmq_socket(context, is_robot ? ZMQ_PUSH : ZMQ_PULL);
    set_option(pictures.end, ZMQ_CONFLATE, 1);
    if (argc > TASK_ARGUMENTS)
        set_option(pictures.end, ZMQ_SNDBUF, atoi(argv[TASK_ARGUMENTS]));
    attach(pictures.end, is_robot, address, PICTURE_PORT);
    attach(commands.end, is_robot, address, COMMAND_PORT);
    tell_ready(address);

    if (is_robot) {
        send_streams();
    } else {
        start_thread(receive_stream, &pictures);
        start_thread(receive_stream, &commands);
    }
    await_end();
}
