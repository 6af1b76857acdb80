// A member of version 0.1.0 for record.py. It answers each line of its input with one line.
//
//   member DIRECTORY [LISTEN [JOIN]]
#include <algorithm>
#include <chrono>
#include <fstream>
#include <future>
#include <iostream>
#include <iterator>
#include <sstream>
#include <string>
#include <vector>

#include "commands.hpp"

namespace {

using namespace flotilla;
using Words = std::vector<std::string>;

/// This is a template so that the linter, which has the present headers, can read the file.
void set_found(auto& options, bool founds) {
  if constexpr (requires { options.found; }) options.found = founds;
}

/// TIMES MILLISECONDS COMMAND ARGUMENT...: makes the calls at once, and returns their error codes.
std::string call(DB& db, const Words& words) {
  const std::vector<std::string_view> args(words.begin() + 4, words.end());
  std::vector<std::future<Result<Bytes>>> calls;
  for (int left = std::stoi(words[1]); left > 0; --left) {
    calls.push_back(db.command(words[3], args, {.timeout = std::chrono::milliseconds(std::stoi(words[2]))}));
  }
  std::string codes;
  for (auto& called : calls) {
    const Result<Bytes> result = called.get();
    codes += std::to_string(result ? 0 : result.error().code().value()) + " ";
  }
  return codes;
}

std::string status(const DB& db) {
  const Status now = db.status();
  std::ostringstream out;
  out << "id=" << now.node_id.value << " leads=" << db.is_leader() << " first=" << now.first_index.value
      << " checkpoint=" << now.checkpoint_index.value << " applied=" << now.applied_index.value
      << " stable=" << now.stable_index.value << " installed=" << now.snapshots_installed << " voters="
      << std::count_if(now.members.begin(), now.members.end(), [](const auto& member) { return member.voter; });
  return out.str();
}

std::string answer(DB& db, const Words& words) {
  if (words[0] == "call") return call(db, words);
  if (words[0] == "status") return status(db);
  if (words[0] == "remove") return db.remove(NodeId{std::stoull(words[1])}).get() ? "ok" : "failed";
  const ReadTxn txn = db.read(Consistency::linearizable).value();
  std::ofstream(words.at(1)) << golden::contents(txn);
  return "ok";
}

}  // namespace

int main(int count, char** words) {
  Options options;
  options.data_dir = words[1];
  if (count > 2) options.listen = words[2];
  if (count > 3) options.join = {words[3]};
  set_found(options, count == 3);
  options.segment_bytes = 64u << 10;
  options.trailing_entries = 100;
  options.checkpoint_interval = std::chrono::hours(1);
  options.disk_reserve_bytes = 0;
  DB db = DB::open(options, golden::commands("draw@2")).value();
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream in(line);
    std::cout << answer(db, {std::istream_iterator<std::string>(in), {}}) << std::endl;
  }
  return db.close() ? 0 : 1;
}
