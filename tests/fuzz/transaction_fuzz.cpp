// The requests of a transaction, with their basis, and the command that commits it. An input is a kind, a body, and after a zero
// byte the bytes of a basis. Each answer must be JSON, and the indexes and rules must fit their rows afterwards.
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "cli/value_types.hpp"
#include "encoding/text.hpp"
#include "flotilla/sql.hpp"
#include "flotilla/testing.hpp"
#include "fuzz/seeds.hpp"
#include "http/tables/transaction_request.hpp"
#include "transactions/hotel.hpp"

namespace {

using namespace flotilla;
using Request = http::TransactionRequest;

constexpr auto named_samples = model::table<std::pair<std::string, model::Uuid>, value_types::Sample>("samples");

const Commands& fuzzed_program() {
  static const Commands commands = hotel::program()
                                       .add(named_samples, model::sql.with({.time = std::chrono::seconds(1)}))
                                       .add(model::writable(named_samples));
  return commands;
}

void commit_in(testing::Scratch& db, const detail::Commit& call) {
  const std::vector<std::string_view> args(call.args.begin(), call.args.end());
  const Result<Bytes> result = db.command(call.command, args);
  if (result && !encoding::JsonView::parse(*result)) std::abort();
}

/// Returns the answer of a read.
std::string serve(testing::Scratch& db, Request::Kind kind, const std::string& body) {
  const auto request = Request::parse(kind, body);
  if (!request) return {};
  const detail::Attempt::Member member{detail::Declarations::of(fuzzed_program()), 1 << 20};
  const ReadTxn txn = db.read();
  if (kind == Request::Kind::commit) {
    const bool has_request_id = body.size() % 2 == 0;
    if (const auto call = (*request)->commit({txn, member, {}}, has_request_id)) commit_in(db, *call);
    return {};
  }
  const Result<Bytes> answer = (*request)->read({txn, member, {}, body.size() % 2 == 0});
  if (answer && !encoding::JsonView::parse(*answer)) std::abort();
  return answer.value_or("");
}

const std::string sample_commit =
    R"({"writes":[{"table":"samples","key":["a","123e4567-e89b-12d3-a456-426614174000"],"value":["n",null,true,1,2,3,)"
    R"(0.5,-0,"1.50","paid","2026-02-01",null,"PT1M",["t"],["paid"],[7],{"v":"2026-02-01T10:00Z"},)"
    R"([[1,true]],[1,[2,"x"]],["1.00","2026-02-01",[]]]}]})";
const std::vector<std::string> seed_commits{
    R"({"writes":[{"table":"accounts","key":"a","value":{"cents":5}},{"table":"postings","key":1,"value":["a"]}]})",
    R"({"writes":[{"table":"bookings","key":1,"value":{"room":7,"price":70}}],"name":"book","args":[1],"result":{"a":[1]}})",
    sample_commit, R"({"writes":[{"table":"accounts","key":{"base64":"YQ=="},"remove":true}]})",
    R"({"error":"too little"})"};
const std::vector<std::string> seed_reads{R"({"table":"accounts","keys":["a",""]})",
                                          R"({"table":"bookings","index":"by_price","from":1,"to":99,"limit":2})",
                                          R"({"table":"samples","key":["a"],"reverse":true})",
                                          R"({"sql":"SELECT * FROM [bookings.sales] WHERE room = ?","args":[7]})"};

std::unique_ptr<testing::Scratch> filled_database() {
  auto db = std::make_unique<testing::Scratch>(fuzzed_program());
  for (std::size_t at = 0; at < 3; ++at) {
    std::string body = seed_commits[at];
    if (body.size() % 2 == 0) body += ' ';  // so that it has no request id, which would need a name
    serve(*db, Request::Kind::commit, body);
  }
  const ReadTxn txn = db->read();
  if (named_samples(txn).empty()) std::abort();
  return db;
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int LLVMFuzzerInitialize(int* count, char*** words) {
  const auto db = filled_database();
  std::vector<std::string> seeds;
  for (const std::string& commit : seed_commits) seeds.push_back('c' + commit);
  for (const std::string& read : seed_reads) {
    seeds.push_back('r' + read);
    const std::string answer = serve(*db, Request::Kind::read, read);
    if (answer.empty()) continue;  // there is no SQLite
    const encoding::JsonView result = encoding::JsonView(answer)[1];
    const Bytes basis = encoding::base64_decode(result[result.size() - 3].string()).value();
    seeds.push_back(('r' + read + '\0').append(basis));
    seeds.push_back(('c' + seed_commits[1] + '\0').append(basis));
  }
  return test::write_seeds(*count, *words, seeds);
}

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static std::unique_ptr<testing::Scratch> db;
  static std::size_t inputs = 0;
  if (size < 2) return 0;
  if (inputs++ % 1000 == 0) db = filled_database();  // it keeps all of its commands
  const std::string_view input(reinterpret_cast<const char*>(data) + 1, size - 1);
  const std::size_t end = input.find('\0', 1);
  std::string body(input.substr(0, end));
  if (end != std::string_view::npos) body.insert(1, R"("basis":")" + encoding::base64(input.substr(end + 1)) + "\",");
  serve(*db, data[0] == 'c' ? Request::Kind::commit : Request::Kind::read, body);
  const ReadTxn txn = db->read();
  if (data[0] == 'c' && !model::verify(txn, fuzzed_program())) std::abort();
  return 0;
}
