// Closed-loop puts of 256 bytes to 10,000 keys of Valkey, or of a key-value bucket of NATS. Prints one line of JSON.
//
//   load nats|valkey PORT CONNECTIONS IN_FLIGHT SECONDS SERVER_PID...
//
// NATS: a put counts when the stream acknowledges it. Valkey: IN_FLIGHT puts count when WAITAOF reports that the primary
// and a replica have synced them.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

enum { IN_FLIGHT_MAX = 256, SAMPLES_MAX = 1 << 22, FIRST_PID = 6 };

struct link {
    int fd, id, held;
    // The send times of the open puts, as a ring.
    double sent_at[IN_FLIGHT_MAX];
    unsigned sent, answered;
    char in[1 << 15];
};

static int is_nats, in_flight;
static char value[257];
static float samples[SAMPLES_MAX];

static void fail(const char *what) {
    fprintf(stderr, "load: %s\n", what);
    exit(1);
}

static double seconds_of(clockid_t clock) {
    struct timespec time;
    if (clock_gettime(clock, &time)) fail("a server has ended");
    return time.tv_sec + time.tv_nsec / 1e9;
}

static double cpu_of(int count, char **pids) {
    double sum = 0;
    for (clockid_t clock; count--; sum += seconds_of(clock))
        if (clock_getcpuclockid(atoi(pids[count]), &clock)) fail("a server has ended");
    return sum;
}

static void say(struct link *link, const char *text, int length) {
    for (int written; length > 0; text += written, length -= written)
        if ((written = write(link->fd, text, length)) <= 0) fail("cannot write");
}

static void put(struct link *link, int count, double now) {
    static char out[IN_FLIGHT_MAX * 512];
    int length = 0;
    while (count--) {
        link->sent_at[link->sent++ % IN_FLIGHT_MAX] = now;
        int key = rand() % 10000;
        length += is_nats ? sprintf(out + length, "PUB $KV.b.k%05d in.%d 256\r\n%s\r\n", key, link->id, value)
                          : sprintf(out + length, "*3\r\n$3\r\nSET\r\n$6\r\nk%05d\r\n$256\r\n%s\r\n", key, value);
    }
    if (!is_nats) length += sprintf(out + length, "*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n0\r\n");
    say(link, out, length);
}

// The number of puts that the complete lines of an answer acknowledge.
static int acknowledged(struct link *link) {
    int count = read(link->fd, link->in + link->held, sizeof link->in - link->held - 1), done = 0;
    if (count <= 0) fail("cannot read");
    link->in[link->held += count] = 0;
    char *line = link->in;
    for (char *end; (end = strstr(line, "\r\n")); line = end + 2) {
        *end = 0;
        if (line[0] == '-' || strstr(line, "\"error\"") || !strcmp(line, ":0")) fail(line);
        if (is_nats && !strcmp(line, "PING")) say(link, "PONG\r\n", 6);
        done += is_nats ? line[0] == '{' : line[0] == '*' ? in_flight : 0;
    }
    memmove(link->in, line, link->held -= line - link->in);
    return done;
}

static int compare(const void *one, const void *other) {
    return (*(float *)one > *(float *)other) - (*(float *)one < *(float *)other);
}

int main(int argc, char **argv) {
    if (argc <= FIRST_PID || (in_flight = atoi(argv[4])) > IN_FLIGHT_MAX) fail("see the top of load.c for its usage");
    is_nats = !strcmp(argv[1], "nats");
    int connections = atoi(argv[3]), poll = epoll_create1(0), one = 1;
    for (int at = 0; at < 256; at++) value[at] = 'a' + rand() % 26;
    struct link *links = calloc(connections, sizeof *links);
    for (struct link *link = links; link < links + connections; link++) {
        struct sockaddr_in to = {AF_INET, htons(atoi(argv[2])), {htonl(INADDR_LOOPBACK)}, {0}};
        link->id = link - links, link->fd = socket(AF_INET, SOCK_STREAM, 0);
        if (connect(link->fd, (void *)&to, sizeof to)) fail("cannot connect");
        setsockopt(link->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
        char hello[99];
        if (is_nats) say(link, hello, sprintf(hello, "CONNECT {\"verbose\":false}\r\nSUB in.%d 1\r\n", link->id));
        epoll_ctl(poll, EPOLL_CTL_ADD, link->fd, &(struct epoll_event){EPOLLIN, {.ptr = link}});
    }
    double now = seconds_of(CLOCK_MONOTONIC), from = now + 0.5, seconds = atof(argv[5]), own = 0, servers = 0;
    for (int at = 0; at < connections; at++) put(links + at, in_flight, now);
    long puts = 0;
    for (; now < from + seconds; now = seconds_of(CLOCK_MONOTONIC)) {
        if (now > from && !own)
            own = seconds_of(CLOCK_PROCESS_CPUTIME_ID), servers = cpu_of(argc - FIRST_PID, argv + FIRST_PID);
        struct epoll_event ready[256];
        for (int at = epoll_wait(poll, ready, 256, 100); at-- > 0;) {
            struct link *link = ready[at].data.ptr;
            int done = acknowledged(link);
            now = seconds_of(CLOCK_MONOTONIC);
            for (int left = done; left--; link->answered++)
                if (own) samples[puts++ % SAMPLES_MAX] = now - link->sent_at[link->answered % IN_FLIGHT_MAX];
            if (done) put(link, done, now);
        }
    }
    own = seconds_of(CLOCK_PROCESS_CPUTIME_ID) - own, servers = cpu_of(argc - FIRST_PID, argv + FIRST_PID) - servers;
    long kept = puts < SAMPLES_MAX ? puts : SAMPLES_MAX;
    if (!kept) fail("no put was acknowledged");
    qsort(samples, kept, sizeof *samples, compare);
    printf("{\"ops\":%ld,\"ops_per_s\":%.0f,\"p50_us\":%.0f,\"p99_us\":%.0f,\"errors\":0,\"client_cpu_s\":%.3f,", puts,
           puts / seconds, samples[kept / 2] * 1e6, samples[kept * 99 / 100] * 1e6, own);
    printf("\"servers\":[{\"cpu_s\":%.3f}]}\n", servers);
}
