/*
 * A program of sockets-task.ts for libzmq in C, with blocking calls and the defaults of the
 * library.
 */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <zmq.h>

/*
 * Content of this size or more is sent by reference. The library copies smaller content faster than
 * it counts references.
 */
#define REFERENCE_BYTES 4096

static void *sock;
static size_t bytes;
static char *content;

static double ms_of(clockid_t clock)
{
    struct timespec at;
    clock_gettime(clock, &at);
    return at.tv_sec * 1e3 + at.tv_nsec / 1e6;
}

static void check(int result, const char *step)
{
    if (result >= 0)
        return;
    printf("{\"event\":\"failed\",\"reason\":\"could not %s: %s\"}\n", step, zmq_strerror(zmq_errno()));
    exit(1);
}

static void send_one(void)
{
    if (bytes < REFERENCE_BYTES) {
        check(zmq_send(sock, content, bytes, 0), "send");
        return;
    }
    zmq_msg_t message;
    zmq_msg_init_data(&message, content, bytes, NULL, NULL);
    check(zmq_msg_send(&message, sock, 0), "send");
}

static void receive_one(void)
{
    zmq_msg_t message;
    zmq_msg_init(&message);
    check(zmq_msg_recv(&message, sock, 0) == (int) bytes ? 0 : -1, "receive a message of that size");
    zmq_msg_close(&message);
}

static int compare(const void *one, const void *other)
{
    double difference = *(const double *) one - *(const double *) other;
    return (difference > 0) - (difference < 0);
}

static void request(size_t count)
{
    double *durations_ms = calloc(count, sizeof *durations_ms);
    for (size_t index = 0; index < count; index++) {
        double sent_at = ms_of(CLOCK_MONOTONIC);
        send_one();
        receive_one();
        durations_ms[index] = ms_of(CLOCK_MONOTONIC) - sent_at;
    }
    qsort(durations_ms, count, sizeof *durations_ms, compare);
    printf("{\"event\":\"done\",\"p50Us\":%f}\n", durations_ms[count / 2] * 1e3);
    free(durations_ms);
}

static void run(int type, size_t count)
{
    if (type == ZMQ_REQ) {
        request(count);
        return;
    }
    for (size_t index = 0; index < count; index++) {
        if (type != ZMQ_PUSH)
            receive_one();
        if (type != ZMQ_PULL)
            send_one();
    }
    puts("{\"event\":\"done\"}");
}

static void encrypt_with(const char *public_key, const char *secret_key, int binds)
{
    check(zmq_setsockopt(sock, ZMQ_CURVE_SECRETKEY, secret_key, 41), "encrypt");
    if (binds) {
        check(zmq_setsockopt(sock, ZMQ_CURVE_SERVER, &binds, sizeof binds), "encrypt");
        return;
    }
    check(zmq_setsockopt(sock, ZMQ_CURVE_PUBLICKEY, public_key, 41), "encrypt");
    check(zmq_setsockopt(sock, ZMQ_CURVE_SERVERKEY, public_key, 41), "encrypt");
}

static int type_of(const char *role)
{
    if (strcmp(role, "pull") == 0)
        return ZMQ_PULL;
    if (strcmp(role, "push") == 0)
        return ZMQ_PUSH;
    return strcmp(role, "rep") == 0 ? ZMQ_REP : ZMQ_REQ;
}

int main(int argc, char **argv)
{
    if (argc != 6) {
        int major, minor, patch;
        zmq_version(&major, &minor, &patch);
        printf("%d.%d.%d\n", major, minor, patch);
        return 0;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    int type = type_of(argv[1]);
    int binds = type == ZMQ_PULL || type == ZMQ_REP;
    bytes = strtoul(argv[2], NULL, 10);
    content = memset(malloc(bytes), '*', bytes);
    sock = zmq_socket(zmq_ctx_new(), type);
    if (argv[4][0] != 0)
        encrypt_with(argv[4], argv[5], binds);
    check(binds ? zmq_bind(sock, argv[3]) : zmq_connect(sock, argv[3]), "use the address");

    char line[256];
    size_t size = sizeof line;
    zmq_getsockopt(sock, ZMQ_LAST_ENDPOINT, line, &size);
    printf("{\"event\":\"ready\",\"addresses\":[\"%s\"]}\n", line);
    while (fgets(line, sizeof line, stdin) != NULL) {
        size_t count;
        if (sscanf(line, "run %zu", &count) == 1)
            run(type, count);
        else
            printf("{\"event\":\"used\",\"cpuMs\":%f}\n", ms_of(CLOCK_PROCESS_CPUTIME_ID));
    }
    return 0;
}
