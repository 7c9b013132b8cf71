/* How a program in C reads the words of program.ts, and answers them. */

#pragma once

#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define STALLED_MS 20000
#define WAIT_MS 2

static void fail(const char *reason)
{
    printf("{\"event\":\"failed\",\"reason\":\"%s\"}\n", reason);
    exit(1);
}

static double now_ms(void)
{
    struct timespec at;
    clock_gettime(CLOCK_MONOTONIC, &at);
    return at.tv_sec * 1e3 + at.tv_nsec / 1e6;
}

/* The next word on stdin within this time, or an empty one. Its number goes to *number. */
static const char *word(int wait_ms, uint64_t *number)
{
    static char text[64];
    struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };
    if (poll(&input, 1, wait_ms) <= 0)
        return "";
    ssize_t length = read(STDIN_FILENO, text, sizeof text - 1);
    if (length <= 0)
        exit(0);
    text[length] = 0;
    char *rest = strpbrk(text, " \n");
    if (rest != NULL) {
        *number = strtoull(rest, NULL, 10);
        *rest = 0;
    }
    return text;
}

static void await_go(void)
{
    uint64_t none = 0;
    while (strcmp(word(-1, &none), "go") != 0)
        ;
}

static void await_end(void)
{
    uint64_t none = 0;
    for (;;)
        word(-1, &none);
}

static void tell_ready(const char *endpoint)
{
    printf("{\"event\":\"ready\",\"addresses\":[\"%s\"]}\n", endpoint);
}
