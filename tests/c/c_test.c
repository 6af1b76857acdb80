// flotilla.h, used from C99. usage: c_test NEW_DIRECTORY
#include <flotilla/flotilla.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECK(holds) ((holds) ? (void)0 : failed(#holds, __LINE__))
#define OK(call) CHECK((call) == FLOTILLA_OK)

static void failed(const char* what, int line) {
  fprintf(stderr, "line %d: %s does not hold; the last message: %s\n", line, what, flotilla_message());
  _Exit(1);
}

static int is(flotilla_bytes bytes, const char* text) {
  return bytes.size == strlen(text) && memcmp(bytes.data, text, bytes.size) == 0;
}

/// Stores its argument as a key, and then ends as this key says.
static int store(void* runs, flotilla_txn* txn, const flotilla_bytes* args, size_t count) {
  flotilla_table* table;
  flotilla_cursor* forgotten;
  CHECK(count == 1);
  ++*(int*)runs;
  OK(flotilla_txn_table(txn, "t", FLOTILLA_PLAIN, &table));
  OK(flotilla_table_cursor(table, &forgotten));
  flotilla_table_put(table, args[0], flotilla_text("stored"));
  flotilla_txn_free(txn);  // has no effect
  if (is(args[0], "loud")) return flotilla_fail(FLOTILLA_INVALID_ARGUMENT, "too loud");
  if (is(args[0], "handled")) {
    CHECK(flotilla_table_remove(table, flotilla_text("absent"), NULL) == FLOTILLA_NOT_FOUND);
    return FLOTILLA_INVALID_ARGUMENT;
  }
  if (is(args[0], "silent")) return -1;
  if (is(args[0], "short") && *(int*)runs == 1) return FLOTILLA_NO_MEMORY;
  return flotilla_txn_set_result(txn, args[0]);
}

/// Returns the value of a key. It also tries what a query must not do.
static int look_up(void* context, flotilla_txn* txn, const flotilla_bytes* args, size_t count) {
  flotilla_table* table;
  flotilla_bytes value, caller = flotilla_text("unset");
  CHECK(context == NULL && count == 1);
  if (is(args[0], "stop")) return flotilla_fail(FLOTILLA_STOP_MEMBER, "not here");
  CHECK(flotilla_txn_caller(txn, &caller) == FLOTILLA_OK && is(caller, ""));
  OK(flotilla_txn_table(txn, "t", FLOTILLA_PLAIN, &table));
  CHECK(flotilla_table_put(table, args[0], args[0]) == FLOTILLA_INVALID_ARGUMENT);
  const int code = flotilla_table_get(table, args[0], &value);
  return code == FLOTILLA_OK ? flotilla_txn_set_result(txn, value) : code;
}

/// A typed command, whose result has a narrower type than its parameter.
static int narrow(void* runs, flotilla_txn* txn, const flotilla_bytes* args, size_t count) {
  CHECK(count == 1);
  ++*(int*)runs;
  return flotilla_txn_set_result(txn, args[0]);
}

static int runs;
static flotilla_db* db;
static sem_t happened;

static int call(const char* key, const char* request_id, flotilla_buffer* result) {
  const flotilla_bytes argument = flotilla_text(key);
  return flotilla_command(db, "store", &argument, 1, request_id, 60000, result);
}

static int find(const char* key) {
  flotilla_txn* txn;
  flotilla_table* table;
  flotilla_bytes value;
  OK(flotilla_read(db, FLOTILLA_LINEARIZABLE, 60000, &txn));
  OK(flotilla_txn_table(txn, "t", FLOTILLA_PLAIN, &table));
  const int code = flotilla_table_get(table, flotilla_text(key), &value);
  flotilla_txn_free(txn);
  return code;
}

static void note_first_line(void* context, int level, flotilla_bytes line) {
  static char has_noted;
  if (level > 0 && line.size > 0 && !__atomic_test_and_set(&has_noted, __ATOMIC_SEQ_CST)) sem_post(context);
}

static void a_database_opens_only_with_valid_options(const char* directory) {
  flotilla_options* options;
  OK(flotilla_options_new(&options));
  CHECK(flotilla_open(options, &db) == FLOTILLA_INVALID_ARGUMENT && db == NULL);
  CHECK(flotilla_options_set(options, "colour", "red") == FLOTILLA_INVALID_ARGUMENT);
  OK(flotilla_options_set(options, "data_dir", directory));
  OK(flotilla_options_set(options, "map_size", "0.1 GB"));
  CHECK(flotilla_options_set(options, "map_size", "1,5 GB") == FLOTILLA_INVALID_ARGUMENT);
  OK(flotilla_options_set_log(options, note_first_line, &happened));
  OK(flotilla_options_add_renamed(options, "amount", "count"));
  OK(flotilla_options_add_command(options, "store", 1, 0, store, &runs));
  CHECK(flotilla_options_add_query(options, "look_up", FLOTILLA_REMOVING, look_up, NULL) == FLOTILLA_INVALID_ARGUMENT);
  OK(flotilla_options_add_query(options, "look_up", 0, look_up, NULL));
  OK(flotilla_options_add_tokens(options));
  OK(flotilla_options_add_sql(options));
  CHECK(flotilla_options_add_tables(options, flotilla_text("{\n\"users\": 1}")) == FLOTILLA_INVALID_ARGUMENT);
  CHECK(strstr(flotilla_message(), "line 2") != NULL);
  const char* types[] = {"count:i16", "int", "named(i8)", "named(a:i8,a:i8)", "outer0", NULL};
  for (int i = 0; i < 6; ++i) {
    CHECK(flotilla_options_add_typed_command(options, "narrow", 1, 0, types + i, 1, "u8", narrow, &runs) ==
          (i == 0 ? FLOTILLA_OK : FLOTILLA_INVALID_ARGUMENT));
  }
  OK(flotilla_options_set(options, "listen", "127.0.0.1:0"));
  OK(flotilla_options_set(options, "bootstrap", "true"));
  OK(flotilla_open(options, &db));
  flotilla_options_free(options);
  sem_wait(&happened);
  OK(flotilla_wait_ready(db, 1, FLOTILLA_DEFAULT_TIMEOUT));
}

static void a_named_request_runs_once(void) {
  OK(call("a", NULL, NULL));
  runs = 0;
  for (int i = 0; i < 2; ++i) {
    flotilla_buffer result;
    OK(call("b", "request", &result));
    CHECK(result.size == 1 && strcmp(result.data, "b") == 0 && runs == 1);
    flotilla_buffer_free(&result);
  }
}

static void a_failed_command_is_rolled_back_and_has_its_own_message(void) {
  CHECK(call("loud", NULL, NULL) == FLOTILLA_INVALID_ARGUMENT && strstr(flotilla_message(), "too loud"));
  CHECK(call("silent", NULL, NULL) == FLOTILLA_COMMAND_FAILED && !strstr(flotilla_message(), "too loud"));
  CHECK(call("", NULL, NULL) == FLOTILLA_INVALID_ARGUMENT);  // although the command ignores the refused write
  CHECK(find("loud") == FLOTILLA_NOT_FOUND);
}

static void a_command_without_memory_runs_again(void) {
  runs = 0;
  OK(call("short", NULL, NULL));
  CHECK(runs == 2 && find("short") == FLOTILLA_OK);
}

static int hear(void* context, flotilla_txn* view, const flotilla_event* events, size_t count) {
  CHECK(view ? count == 0 : count == 1 && events->operation == FLOTILLA_PUT && is(events->key, "news"));
  return sem_post(context);
}

static void done(void* context, int code, flotilla_bytes result) {
  CHECK(code == FLOTILLA_OK && is(result, "news"));
  sem_post(context);
}

static void a_subscriber_and_a_completion_hear_of_a_command(void) {
  flotilla_subscription* subscription;
  const flotilla_bytes key = flotilla_text("news");
  OK(flotilla_subscribe(db, "t", flotilla_text("n"), NULL, hear, &happened, &subscription));
  sem_wait(&happened);
  OK(call("other", NULL, NULL));
  OK(flotilla_command_async(db, "store", &key, 1, NULL, INT64_MAX, done, &happened));
  for (int i = 0; i < 2; ++i) sem_wait(&happened);
  flotilla_subscription_free(subscription);
}

static void a_command_does_not_get_the_message_of_an_error_that_it_handled(void) {
  CHECK(call("handled", NULL, NULL) == FLOTILLA_INVALID_ARGUMENT && strstr(flotilla_message(), "without a message"));
}

static void answered(void* context, int code, flotilla_bytes result) {
  CHECK(code == FLOTILLA_OK && is(result, "stored"));
  sem_post(context);
}

static void a_query_gives_its_result_or_its_error_and_cannot_stop_the_member(void) {
  const flotilla_bytes key = flotilla_text("a"), absent = flotilla_text("absent"), stop = flotilla_text("stop");
  flotilla_buffer result;
  CHECK(flotilla_query(db, "look_up", &stop, 1, FLOTILLA_LOCAL, 60000, NULL) == FLOTILLA_COMMAND_FAILED);
  CHECK(flotilla_query(db, "look_up", &absent, 1, FLOTILLA_LOCAL, 60000, NULL) == FLOTILLA_NOT_FOUND);
  CHECK(flotilla_query(db, "store", &key, 1, FLOTILLA_LOCAL, 60000, NULL) == FLOTILLA_UNKNOWN_COMMAND);
  CHECK(flotilla_query(db, "look_up", &key, 1, 2, 60000, NULL) == FLOTILLA_INVALID_ARGUMENT);
  OK(flotilla_query(db, "look_up", &key, 1, FLOTILLA_LINEARIZABLE, 60000, &result));
  CHECK(strcmp(result.data, "stored") == 0);
  flotilla_buffer_free(&result);
  OK(flotilla_query_async(db, "look_up", &key, 1, FLOTILLA_LOCAL, 60000, answered, &happened));
  sem_wait(&happened);
}

static int call_narrow(const char* type, const char* json, flotilla_buffer* result) {
  flotilla_buffer value;
  OK(flotilla_value_from_json(type, flotilla_text(json), &value));
  const flotilla_bytes argument = {value.data, value.size};
  const int code = flotilla_command(db, "narrow", &argument, 1, NULL, 60000, result);
  flotilla_buffer_free(&value);
  return code;
}

static void a_typed_command_takes_and_returns_only_its_types(void) {
  flotilla_buffer result, json;
  runs = 0;
  CHECK(call_narrow("text", "\"7\"", NULL) == FLOTILLA_INVALID_ARGUMENT && strstr(flotilla_message(), "count"));
  CHECK(call_narrow("i64", "40000", NULL) == FLOTILLA_INVALID_ARGUMENT);
  CHECK(flotilla_command(db, "narrow", NULL, 0, NULL, 60000, NULL) == FLOTILLA_INVALID_ARGUMENT && runs == 0);
  CHECK(call_narrow("i16", "256", NULL) == FLOTILLA_COMMAND_FAILED);
  OK(call_narrow("i16", "255", &result));
  const flotilla_bytes value = {result.data, result.size};
  OK(flotilla_value_to_json("u8", value, &json));
  CHECK(strcmp(json.data, "255") == 0);
  flotilla_buffer_free(&json);
  flotilla_buffer_free(&result);
  CHECK(flotilla_value_from_json("u8", flotilla_text(""), &result) == FLOTILLA_INVALID_ARGUMENT);
}

static void http_is_served_once_and_never_without_the_token_that_was_meant(void) {
  const char* options[] = {"hosts", "a.example,b.example", "token", NULL, NULL};
  CHECK(flotilla_serve_http(db, options) == FLOTILLA_INVALID_ARGUMENT);
  options[3] = "";
  CHECK(flotilla_serve_http(db, options) == FLOTILLA_INVALID_ARGUMENT);
  options[3] = "secret";
  OK(flotilla_serve_http(db, options));
  CHECK(flotilla_serve_http(db, NULL) == FLOTILLA_INVALID_ARGUMENT && strstr(flotilla_message(), "already serves"));
}

static void absurd_sizes_are_errors(void) {
  const flotilla_bytes endless = {"a", (size_t)-1}, small = {"a", 1};
  CHECK(flotilla_command(db, "store", &endless, 1, NULL, 0, NULL) == FLOTILLA_INVALID_ARGUMENT);
  CHECK(flotilla_command(db, "store", &small, (size_t)-1, NULL, 0, NULL) == FLOTILLA_INVALID_ARGUMENT);
}

static void null_pointers_are_errors(void) {
  const flotilla_bytes nowhere = {NULL, 1};
  CHECK(flotilla_close(NULL) == FLOTILLA_INVALID_ARGUMENT);
  CHECK(flotilla_read(db, FLOTILLA_LOCAL, 0, NULL) == FLOTILLA_INVALID_ARGUMENT);
  CHECK(flotilla_command(db, "store", NULL, 1, NULL, 0, NULL) == FLOTILLA_INVALID_ARGUMENT);
  CHECK(flotilla_command(db, "store", &nowhere, 1, NULL, 0, NULL) == FLOTILLA_INVALID_ARGUMENT);
  flotilla_free(NULL);
}

static void a_read_transaction_outlives_its_database(void) {
  flotilla_txn* txn;
  flotilla_table* table;
  flotilla_cursor* cursor;
  flotilla_bytes key = flotilla_text("aa"), value;
  OK(flotilla_read(db, FLOTILLA_LOCAL, FLOTILLA_DEFAULT_TIMEOUT, &txn));
  OK(flotilla_close(db));
  CHECK(strcmp(flotilla_code_name(call("late", NULL, NULL)), "shutting_down") == 0);
  flotilla_free(db);
  OK(flotilla_txn_table(txn, "t", FLOTILLA_PLAIN, &table));
  CHECK(flotilla_table_put(table, key, key) == FLOTILLA_INVALID_ARGUMENT);
  CHECK(flotilla_txn_set_result(txn, key) == FLOTILLA_INVALID_ARGUMENT);
  OK(flotilla_table_cursor(table, &cursor));
  CHECK(flotilla_cursor_move(cursor, FLOTILLA_SEEK, &key, &value) == FLOTILLA_OK && is(key, "b") &&
        is(value, "stored"));
  CHECK(flotilla_cursor_move(cursor, FLOTILLA_PREVIOUS, &key, &value) == FLOTILLA_OK && is(key, "a"));
  CHECK(flotilla_cursor_move(cursor, FLOTILLA_PREVIOUS, &key, &value) == FLOTILLA_NOT_FOUND);
  CHECK(flotilla_cursor_move(cursor, FLOTILLA_FIRST, &key, &value) == FLOTILLA_OK && is(key, "a"));
  flotilla_cursor_free(cursor);
  flotilla_txn_free(txn);
}

int main(int count, char** words) {
  CHECK(count == 2 && sem_init(&happened, 0, 0) == 0);
  CHECK(strcmp(flotilla_version(), FLOTILLA_VERSION_STRING) == 0);
  a_database_opens_only_with_valid_options(words[1]);
  a_named_request_runs_once();
  a_failed_command_is_rolled_back_and_has_its_own_message();
  a_command_without_memory_runs_again();
  a_subscriber_and_a_completion_hear_of_a_command();
  a_command_does_not_get_the_message_of_an_error_that_it_handled();
  a_query_gives_its_result_or_its_error_and_cannot_stop_the_member();
  a_typed_command_takes_and_returns_only_its_types();
  http_is_served_once_and_never_without_the_token_that_was_meant();
  absurd_sizes_are_errors();
  null_pointers_are_errors();
  a_read_transaction_outlives_its_database();
  return 0;
}
