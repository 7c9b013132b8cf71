/* What the contenders in C share: the numbers, the words and the answers of contender.ts. */

#include "program.h"

#define WARM_MS 500
#define COUNT_MS 1000
#define PING_WARM_MS 2500
#define PING_MS 1500
#define BREATH_MS 5
#define LOAD_BYTES 1024
#define LOAD_PER_MS 10
#define LOAD_MARK 0x4c
#define MARK 0x2a
#define SAMPLES_MAX 4000000

static size_t bytes;
static uint8_t *payload;

/* Each contender defines it. */
static void send_content(uint8_t *content, size_t size);

static void prepare(const char *size)
{
    setvbuf(stdout, NULL, _IOLBF, 0);
    bytes = strtoull(size, NULL, 10);
    payload = malloc(bytes);
    memset(payload, MARK, bytes);
}

static void tell_rate(uint64_t count, double from_at)
{
    printf("{\"event\":\"rate\",\"perSecond\":%.1f}\n", count / (now_ms() - from_at) * 1e3);
}

static int compare(const void *one, const void *other)
{
    double difference = *(const double *) one - *(const double *) other;
    return (difference > 0) - (difference < 0);
}

static void tell_trips(double *samples, size_t count)
{
    qsort(samples, count, sizeof *samples, compare);
    printf("{\"event\":\"trips\",\"p50Us\":%.2f,\"p99Us\":%.2f,\"count\":%zu}\n",
           samples[(count - 1) / 2], samples[(size_t) ((count - 1) * 0.99)], count);
}

static void send_all(void)
{
    const uint64_t every = bytes > 4096 ? 1 : 64;
    uint64_t total = 0, none = 0;
    await_go();
    double turned_at = now_ms();
    for (;;) {
        send_content(payload, bytes);
        if (++total % every != 0 || now_ms() - turned_at < BREATH_MS)
            continue;
        if (strcmp(word(0, &none), "stop") == 0)
            break;
        turned_at = now_ms();
    }
    printf("{\"event\":\"sent\",\"count\":%llu}\n", (unsigned long long) total);
}
