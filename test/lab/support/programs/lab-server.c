/* Answers each connection on the port in its argument with "HOST PROCESS LIBRARY-VERSION OWN-VERSION". */
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int lab_library_version(void);

static void stop(int number) { _exit(0); }

int main(int count, char **arguments) {
  char host[65] = "";
  int on = 1, listener = socket(AF_INET, SOCK_STREAM, 0);
  if (count != 2) return 64;
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(atoi(arguments[1]))};
  signal(SIGTERM, stop);
  signal(SIGPIPE, SIG_IGN);
  gethostname(host, sizeof host - 1);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 128) != 0) {
    perror("lab-server");
    return 1;
  }
  for (;;) {
    int client = accept(listener, NULL, NULL);
    if (client < 0) continue;
    dprintf(client, "%s %d %d %d\n", host, getpid(), lab_library_version(), VERSION);
    close(client);
  }
}
