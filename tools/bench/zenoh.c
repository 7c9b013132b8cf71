/*
 * zenoh in C: two sessions in peer mode, with one TCP connection over loopback and no scouting. A
 * publisher blocks instead of dropping, and sends round trips at once instead of in batches. Its
 * task, its answers and its counts are those of contender.ts.
 *
 *   zenoh hear|echo|send|ping BYTES LOADED ENDPOINT
 */

#include <stdatomic.h>

#include "contender.h"
#include "zenoh-session.h"

static z_owned_publisher_t publisher;
static atomic_uint_fast64_t heard;
static double *samples;
static size_t samples_count;
static double pings_from, sent_at;

static void put(z_owned_bytes_t *content)
{
    if (z_publisher_put(z_loan(publisher), z_move(*content), NULL) != Z_OK)
        fail("could not send");
}

static void send_content(uint8_t *content, size_t size)
{
    z_owned_bytes_t reference;
    z_bytes_from_static_buf(&reference, content, size);
    put(&reference);
}

/* The callbacks run in a thread of zenoh. */
static void count(z_loaned_sample_t *sample, void *context)
{
    (void) context;
    if (z_bytes_len(z_sample_payload(sample)) != bytes)
        fail("a content of another size arrived");
    atomic_fetch_add_explicit(&heard, 1, memory_order_relaxed);
}

static void answer(z_loaned_sample_t *sample, void *context)
{
    count(sample, context);
    z_owned_bytes_t content;
    z_bytes_clone(&content, z_sample_payload(sample));
    put(&content);
}

static void ping(void)
{
    sent_at = now_ms();
    send_content(payload, bytes);
}

static void ping_again(z_loaned_sample_t *sample, void *context)
{
    (void) context;
    uint8_t mark = 0;
    z_bytes_reader_t reader = z_bytes_get_reader(z_sample_payload(sample));
    z_bytes_reader_read(&reader, &mark, 1);
    if (mark == LOAD_MARK)
        return;
    double now = now_ms();
    if (now - pings_from > PING_WARM_MS)
        samples[samples_count++] = (now - sent_at) * 1e3;
    if (now - pings_from < PING_WARM_MS + PING_MS && samples_count < SAMPLES_MAX)
        ping();
    else
        tell_trips(samples, samples_count);
}

static void await_first(void)
{
    uint64_t none = 0;
    while (heard == 0)
        word(WAIT_MS, &none);
}

static void hear(void)
{
    await_first();
    z_sleep_ms(WARM_MS);
    uint64_t counted = heard, expected = 0;
    double from_at = now_ms();
    z_sleep_ms(COUNT_MS);
    tell_rate(heard - counted, from_at);
    while (strcmp(word(-1, &expected), "expect") != 0)
        ;
    for (double asked_at = now_ms(); heard != expected; z_sleep_ms(WAIT_MS))
        if (heard > expected || now_ms() - asked_at > STALLED_MS)
            fail("what arrived is not what was sent");
    printf("{\"event\":\"settled\"}\n");
}

static void send_load(void)
{
    static uint8_t load[LOAD_BYTES];
    memset(load, LOAD_MARK, sizeof load);
    uint64_t none = 0;
    await_first();
    for (double loaded_at = now_ms();; word(1, &none))
        for (; now_ms() - loaded_at > 1; loaded_at += 1)
            for (int index = 0; index < LOAD_PER_MS; index++)
                send_content(load, sizeof load);
}

static void declare(const z_loaned_session_t *session, int listens, int is_express, void (*handle)(z_loaned_sample_t *, void *))
{
    z_view_keyexpr_t in, out;
    z_view_keyexpr_from_str(&in, listens ? "there" : "back");
    z_view_keyexpr_from_str(&out, listens ? "back" : "there");
    z_owned_closure_sample_t callback;
    z_closure(&callback, handle, NULL, NULL);
    z_publisher_options_t options;
    z_publisher_options_default(&options);
    options.congestion_control = Z_CONGESTION_CONTROL_BLOCK;
    options.is_express = is_express;
    if (z_declare_background_subscriber(session, z_loan(in), z_move(callback), NULL) != Z_OK
        || z_declare_publisher(session, &publisher, z_loan(out), &options) != Z_OK)
        fail("could not declare");
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "version") == 0) {
        puts(ZENOH_C);
        return 0;
    }
    if (argc < 5)
        return 2;
    prepare(argv[2]);
    const char *role = argv[1], *endpoint = argv[4];
    int hears = strcmp(role, "hear") == 0, echoes = strcmp(role, "echo") == 0, pings = strcmp(role, "ping") == 0;
    const z_loaned_session_t *session = open_session(endpoint, hears || echoes);
    declare(session, hears || echoes, echoes || pings, echoes ? answer : pings ? ping_again : count);
    if (!hears && !echoes)
        await_subscriber(z_loan(publisher));
    tell_ready(endpoint);
    if (hears) {
        hear();
    } else if (pings) {
        samples = malloc(SAMPLES_MAX * sizeof *samples);
        await_go();
        pings_from = now_ms();
        ping();
    } else if (!echoes) {
        send_all();
    } else if (atoi(argv[3])) {
        send_load();
    }
    await_end();
}
