/*
 * What the programs in C of the benchmark `link` share: the task and the answers of link-task.ts.
 *
 *   PROGRAM robot|screen ADDRESS PICTURE_BYTES PICTURE_MS COMMAND_BYTES COMMAND_MS [SETTING]
 */

#include <pthread.h>

#include "program.h"

#define TASK_ARGUMENTS 7

/* Messages of one kind, which a robot sends at an interval. */
struct stream {
    const char *event;
    size_t bytes;
    int interval_ms;
    /* Its socket or publisher. */
    void *end;
};

static struct stream pictures = { .event = "picture" };
static struct stream commands = { .event = "command" };

/* Each contender defines it. It has to copy the content. */
static void send_on(struct stream *stream, uint8_t *content);

static void read_task(int argc, char **argv)
{
    if (argc < TASK_ARGUMENTS)
        exit(2);
    setvbuf(stdout, NULL, _IOLBF, 0);
    pictures.bytes = atoi(argv[3]);
    pictures.interval_ms = atoi(argv[4]);
    commands.bytes = atoi(argv[5]);
    commands.interval_ms = atoi(argv[6]);
}

static void tell_arrival(const struct stream *stream, size_t size, double sent_at)
{
    if (size != stream->bytes)
        fail("a content of another size arrived");
    printf("{\"event\":\"%s\",\"values\":[%.3f,%.3f]}\n", stream->event, sent_at, now_ms());
}

static void start_thread(void *(*run)(void *), void *argument)
{
    pthread_t thread;
    if (pthread_create(&thread, NULL, run, argument) != 0)
        fail("could not start a thread");
}

static void *send_stream(void *argument)
{
    struct stream *stream = argument;
    uint8_t *content = calloc(1, stream->bytes);
    for (;;) {
        double sent_at = now_ms();
        memcpy(content, &sent_at, sizeof sent_at);
        send_on(stream, content);

        double left_ms = sent_at + stream->interval_ms - now_ms();
        if (left_ms > 0)
            usleep(left_ms * 1e3);
    }
    return NULL;
}

/* Each stream has its own thread, so that a call that blocks delays only its own stream. */
static void send_streams(void)
{
    await_go();
    start_thread(send_stream, &pictures);
    start_thread(send_stream, &commands);
}
