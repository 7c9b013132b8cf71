/*
 * libzmq in C: a DEALER sends to a ROUTER, each message a header of 8 bytes and the content, with
 * the defaults of the library, in blocking calls. Its task, its answers and its counts are those of
 * contender.ts.
 *
 *   libzmq hear|echo|send|ping BYTES LOADED SEALED [ENDPOINT]
 */

#include <zmq.h>

#include "contender.h"

/*
 * Content of this size or more is sent by reference. The library copies smaller content faster than
 * it counts references.
 */
#define REFERENCE_BYTES 4096

static const uint8_t HEADER[8];
static void *mailbox;

static void fail_with_errno(const char *reason)
{
    printf("{\"event\":\"failed\",\"reason\":\"%s: %s\"}\n", reason, zmq_strerror(zmq_errno()));
    exit(1);
}

/* Encrypts with CURVE. The keys are no secret. */
static void seal(int listens)
{
    static const char *public_key = "&[*>0^s10AomVg/aczZ:^g4)@1j1KxUpekySW}W6";
    static const char *secret_key = "[s2}EH{#7{H+OyPvK*Uyzh-Xpy[y]1J]-)+FA]ay";
    int yes = 1;
    zmq_setsockopt(mailbox, ZMQ_CURVE_SECRETKEY, secret_key, 41);
    if (listens) {
        zmq_setsockopt(mailbox, ZMQ_CURVE_SERVER, &yes, sizeof yes);
        return;
    }
    zmq_setsockopt(mailbox, ZMQ_CURVE_PUBLICKEY, public_key, 41);
    if (zmq_setsockopt(mailbox, ZMQ_CURVE_SERVERKEY, public_key, 41) < 0)
        fail_with_errno("could not encrypt");
}

static void keep(void *data, void *hint)
{
    (void) data;
    (void) hint;
}

static void send_content(uint8_t *content, size_t size)
{
    if (zmq_send(mailbox, HEADER, sizeof HEADER, ZMQ_SNDMORE) < 0)
        fail_with_errno("could not send");
    if (size < REFERENCE_BYTES) {
        if (zmq_send(mailbox, content, size, 0) < 0)
            fail_with_errno("could not send");
        return;
    }
    zmq_msg_t message;
    zmq_msg_init_data(&message, content, size, keep, NULL);
    if (zmq_msg_send(&message, mailbox, 0) < 0)
        fail_with_errno("could not send");
}

/*
 * Waits for a message until the timeout of the socket. Its content is in *content; false if there
 * was none.
 */
static int hear_content(zmq_msg_t *from, zmq_msg_t *content, int routed)
{
    if (routed && zmq_msg_recv(from, mailbox, 0) < 0)
        return 0;
    zmq_msg_t header;
    zmq_msg_init(&header);
    if (zmq_msg_recv(&header, mailbox, 0) < 0)
        return 0;
    zmq_msg_close(&header);
    if (zmq_msg_recv(content, mailbox, 0) < 0)
        fail_with_errno("a message was not whole");
    return 1;
}

static void hear(void)
{
    const uint64_t every = bytes > 4096 ? 1 : 64;
    zmq_msg_t from, content;
    zmq_msg_init(&from);
    zmq_msg_init(&content);
    uint64_t total = 0, counted = 0, expected = UINT64_MAX;
    double first_at = 0, from_at = 0, heard_at = 0;
    enum { COLD, WARM, COUNTING, TOLD } state = COLD;
    for (;;) {
        int heard = hear_content(&from, &content, 1);
        if (heard && zmq_msg_size(&content) != bytes)
            fail_with_errno("a content of another size arrived");
        total += heard;
        if (heard && state != COLD && total % every != 0)
            continue;
        double now = now_ms();
        if (heard)
            heard_at = now;
        if (state == COLD && heard) {
            state = WARM;
            first_at = now;
        } else if (state == WARM && now - first_at >= WARM_MS) {
            state = COUNTING;
            from_at = now;
            counted = total;
        } else if (state == COUNTING && now - from_at >= COUNT_MS) {
            state = TOLD;
            tell_rate(total - counted, from_at);
        } else if (!heard && expected == UINT64_MAX) {
            uint64_t number = 0;
            if (strcmp(word(0, &number), "expect") == 0)
                expected = number;
        }
        if (total == expected) {
            printf("{\"event\":\"settled\"}\n");
            expected = UINT64_MAX;
        } else if (expected != UINT64_MAX && (total > expected || now - heard_at > STALLED_MS)) {
            fail_with_errno("what arrived is not what was sent");
        }
    }
}

static void echo(int loaded)
{
    static uint8_t load[LOAD_BYTES];
    memset(load, LOAD_MARK, sizeof load);
    zmq_msg_t from, content;
    zmq_msg_init(&from);
    zmq_msg_init(&content);
    uint64_t none = 0;
    double loaded_at = 0;
    for (;;) {
        if (hear_content(&from, &content, 1)) {
            zmq_send(mailbox, zmq_msg_data(&from), zmq_msg_size(&from), ZMQ_SNDMORE);
            zmq_send(mailbox, HEADER, sizeof HEADER, ZMQ_SNDMORE);
            if (zmq_msg_send(&content, mailbox, 0) < 0)
                fail_with_errno("could not answer");
        } else {
            word(0, &none);
        }
        if (!loaded || zmq_msg_size(&from) == 0)
            continue;
        if (loaded_at == 0)
            loaded_at = now_ms();
        for (; now_ms() - loaded_at > 1; loaded_at += 1) {
            for (int count = 0; count < LOAD_PER_MS; count++) {
                zmq_send(mailbox, zmq_msg_data(&from), zmq_msg_size(&from), ZMQ_SNDMORE);
                send_content(load, sizeof load);
            }
        }
    }
}

static void ping(void)
{
    double *samples = malloc(SAMPLES_MAX * sizeof *samples);
    size_t count = 0;
    zmq_msg_t content;
    zmq_msg_init(&content);
    await_go();
    double from = now_ms(), now = from;
    while (now - from < PING_WARM_MS + PING_MS && count < SAMPLES_MAX) {
        double sent_at = now_ms();
        send_content(payload, bytes);
        do {
            while (!hear_content(NULL, &content, 0))
                if (now_ms() - sent_at > STALLED_MS)
                    fail_with_errno("no answer came");
        } while (*(uint8_t *) zmq_msg_data(&content) == LOAD_MARK);
        now = now_ms();
        if (now - from > PING_WARM_MS)
            samples[count++] = (now - sent_at) * 1e3;
    }
    tell_trips(samples, count);
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "version") == 0) {
        int major, minor, patch;
        zmq_version(&major, &minor, &patch);
        printf("%d.%d.%d\n", major, minor, patch);
        return 0;
    }
    if (argc < 5)
        return 2;
    prepare(argv[2]);
    const char *role = argv[1];
    int listens = strcmp(role, "hear") == 0 || strcmp(role, "echo") == 0;
    mailbox = zmq_socket(zmq_ctx_new(), listens ? ZMQ_ROUTER : ZMQ_DEALER);
    int wait_ms = WAIT_MS;
    if (strcmp(role, "echo") == 0 && atoi(argv[3]))
        wait_ms = 1;
    zmq_setsockopt(mailbox, ZMQ_RCVTIMEO, &wait_ms, sizeof wait_ms);
    if (atoi(argv[4]))
        seal(listens);
    char endpoint[256] = "";
    size_t length = sizeof endpoint;
    if (listens) {
        if (zmq_bind(mailbox, "tcp://127.0.0.1:*") < 0)
            fail_with_errno("could not bind");
        zmq_getsockopt(mailbox, ZMQ_LAST_ENDPOINT, endpoint, &length);
    } else if (argc < 6 || zmq_connect(mailbox, argv[5]) < 0) {
        fail_with_errno("could not connect");
    }
    tell_ready(endpoint);
    if (strcmp(role, "hear") == 0)
        hear();
    else if (strcmp(role, "echo") == 0)
        echo(atoi(argv[3]));
    else if (strcmp(role, "ping") == 0)
        ping();
    else
        send_all();
    await_end();
}
