/* A session of zenoh in peer mode, with one TCP connection and no scouting. */

#include <zenoh.h>

#include "program.h"

/*
 * Shared memory would bypass TCP for large messages. A peer listens at all interfaces unless its
 * list is empty.
 */
#define CONFIG \
    "{mode:'peer',%s:{endpoints:['%s']},%s:{endpoints:[]}," \
    "scouting:{multicast:{enabled:false},gossip:{enabled:false}},transport:{shared_memory:{enabled:false}}}"

static const z_loaned_session_t *open_session(const char *endpoint, int listens)
{
    static z_owned_session_t session;
    char text[512];
    snprintf(text, sizeof text, CONFIG, listens ? "listen" : "connect", endpoint, listens ? "connect" : "listen");
    z_owned_config_t config;
    if (zc_config_from_str(&config, text) != Z_OK || z_open(&session, z_move(config), NULL) != Z_OK)
        fail("could not open a session");
    return z_loan(session);
}

static void await_subscriber(const z_loaned_publisher_t *publisher)
{
    z_matching_status_t status = { .matching = false };
    for (double from_at = now_ms(); !status.matching; z_sleep_ms(WAIT_MS)) {
        if (now_ms() - from_at > STALLED_MS)
            fail("found no subscriber");
        z_publisher_get_matching_status(publisher, &status);
    }
}
