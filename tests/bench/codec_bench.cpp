// Encoding and decoding: commands of callers, checksums of entries, and frames between members.
#include <string>
#include <vector>

#include <benchmark/benchmark.h>

#include "net/wire/frame.hpp"
#include "raft/entry.hpp"
#include "services/raft_message.hpp"
#include "state/values/payload.hpp"

namespace {

using namespace flotilla;

constexpr std::size_t frame_bytes_max = 64u << 20;

void count(benchmark::State& state, std::size_t items, std::size_t bytes) {
  state.SetItemsProcessed(state.iterations() * static_cast<std::int64_t>(items));
  state.SetBytesProcessed(state.iterations() * static_cast<std::int64_t>(bytes));
}

/// Encodes a put with a 16-byte key. The argument is the length of the value.
void encode_command(benchmark::State& state) {
  const std::string key(16, 'k');
  const std::string value(static_cast<std::size_t>(state.range(0)), 'v');
  const std::string_view args[] = {"bench", key, value};
  std::uint64_t sequence = 0;
  for (auto _ : state) {
    ++sequence;
    benchmark::DoNotOptimize(state::encode_command({1, sequence}, sequence, "put", args));
  }
  count(state, 1, state::encoded_command_bytes("put", args));
}
BENCHMARK(encode_command)->Arg(100)->Arg(1 << 10)->Arg(16 << 10);

/// Computes the checksum of an entry. The argument is the length of its payload.
void record_checksum(benchmark::State& state) {
  raft::Entry entry{.term = Term{1}, .index = Index{1}, .type = raft::EntryType::command};
  entry.payload = SharedBytes(std::string(static_cast<std::size_t>(state.range(0)), 'x'));
  for (auto _ : state) {
    raft::seal(entry);
    benchmark::DoNotOptimize(entry.crc);
  }
  count(state, 1, raft::record_bytes(entry));
}
BENCHMARK(record_checksum)->Arg(100)->Arg(1 << 10)->Arg(16 << 10);

raft::Message append_request(std::int64_t entries) {
  raft::AppendRequest request{.prev_index = Index{1}, .prev_term = Term{1}, .commit_index = Index{1}};
  for (std::int64_t i = 0; i < entries; ++i) {
    raft::Entry& entry = request.entries.emplace_back();
    entry.term = Term{1};
    entry.index = Index{2 + static_cast<std::uint64_t>(i)};
    entry.type = raft::EntryType::command;
    entry.payload = SharedBytes(std::string(130, 'x'));
    raft::seal(entry);
  }
  return {.from = NodeId{1}, .to = NodeId{2}, .term = Term{1}, .body = std::move(request)};
}

/// Encodes an append request for the socket. The argument is the number of its entries, of 130 bytes each.
void encode_frame(benchmark::State& state) {
  const raft::Message message = append_request(state.range(0));
  for (auto _ : state) benchmark::DoNotOptimize(net::to_wire(services::encode(message)));
  count(state, static_cast<std::size_t>(state.range(0)), net::frame_bytes(services::encode(message)));
}
BENCHMARK(encode_frame)->Arg(0)->Arg(1)->Arg(64);

/// Decodes the same request from the bytes of the socket, and checks both checksums.
void decode_frame(benchmark::State& state) {
  std::string wire;
  for (const SharedBytes& part : net::to_wire(services::encode(append_request(state.range(0))))) wire += part.view();
  net::FrameReader reader(frame_bytes_max);
  for (auto _ : state) {
    std::string_view bytes = wire;
    const auto frame = reader.next(bytes);
    auto message = frame ? services::decode(*frame) : std::nullopt;
    if (!message) state.SkipWithError("not decoded");
    benchmark::DoNotOptimize(message);
  }
  count(state, static_cast<std::size_t>(state.range(0)), wire.size());
}
BENCHMARK(decode_frame)->Arg(0)->Arg(1)->Arg(64);

}  // namespace
