/* The API: `POST /QUEUE` adds a job of one line, and `DELETE /QUEUE` takes the oldest one. */
#pragma once

/* Runs the thread of one connection, which is a `FILE *`, and closes it. */
void *http_serve(void *connection);
