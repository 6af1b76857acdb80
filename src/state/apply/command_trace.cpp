#include "state/apply/command_trace.hpp"

#include <sys/mman.h>

#include <cerrno>
#include <system_error>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "commands/command_label.hpp"

namespace flotilla::state {
namespace {

constexpr std::string_view trace_magic = "FLOTRUNS";
constexpr std::uint32_t trace_version = 1;
constexpr std::size_t traced_name_bytes = 128;
constexpr std::size_t trace_bytes = 16 + 2 * (16 + traced_name_bytes);

struct Traced {
  std::optional<UnfinishedCommand> running;
  std::optional<UnfinishedCommand> earlier;
};

std::optional<UnfinishedCommand> decode_slot(Decoder& in, std::uint32_t runs) {
  const EntryId id{Index{in.u64()}, in.u32()};
  const unsigned version = in.u16() + 1u;
  const std::size_t name_bytes = in.u16();
  const std::string_view name = in.raw(traced_name_bytes).substr(0, name_bytes);
  if (!id.index || !in.ok()) return std::nullopt;
  return UnfinishedCommand{id, command_label(name, version), runs};
}

void encode_slot(Encoder& out, const std::optional<UnfinishedCommand>& command) {
  const UnfinishedCommand known = command.value_or(UnfinishedCommand());
  const CommandLabel label = parse_label(known.label);
  std::string name(label.name.substr(0, traced_name_bytes));
  out.u64(known.entry.index.value).u32(known.entry.crc).u16(static_cast<std::uint16_t>(label.version - 1));
  out.u16(static_cast<std::uint16_t>(name.size()));
  name.resize(traced_name_bytes);
  out.raw(name);
}

Traced read_trace(files::FileSystem& files, const std::string& path) {
  const auto file = files.open(path, files::FileSystem::Mode::read);
  if (!file) return {};
  const std::string bytes = (*file)->read_at(0, trace_bytes).value_or("");
  Decoder in(bytes);
  if (in.raw(trace_magic.size()) != trace_magic || in.u32() != trace_version) return {};
  const std::uint32_t earlier_runs = in.u32();
  return {.running = decode_slot(in, 1), .earlier = decode_slot(in, earlier_runs)};
}

}  // namespace

std::optional<UnfinishedCommand> CommandTrace::read_unfinished(files::FileSystem& files, const std::string& path) {
  Traced traced = read_trace(files, path);
  if (!traced.running) return traced.earlier;
  if (traced.earlier && traced.earlier->entry == traced.running->entry) traced.running->runs += traced.earlier->runs;
  return traced.running;
}

std::optional<UnfinishedCommand> CommandTrace::read_running(files::FileSystem& files, const std::string& path) {
  // The member writes without a lock, so one read may mix the fields of two commands. Two equal reads are accepted.
  auto running = read_trace(files, path).running;
  return running == read_trace(files, path).running ? running : std::nullopt;
}

CommandTrace::Origin CommandTrace::read_origin(files::FileSystem& files, const std::string& path) {
  const auto file = files.open(path, files::FileSystem::Mode::read);
  const std::string bytes = file ? (*file)->read_at(trace_bytes, 3 * sizeof(std::uint64_t)).value_or("") : "";
  Decoder in(bytes);
  const Origin origin{.boot = in.u64(), .build = in.u64(), .inherited = Index{in.u64()}};
  return in.ok() ? origin : Origin();
}

Result<std::shared_ptr<CommandTrace>> CommandTrace::open(files::FileSystem& files, const std::string& path,
                                                         const std::optional<UnfinishedCommand>& unfinished,
                                                         const Origin& origin) {
  static_assert(sizeof(Slots) == trace_bytes && sizeof(Slot::name) == traced_name_bytes);
  const auto file = files::open_or_create(files, path);
  if (!file) return fail(file.error());
  files::forbid_copy_on_write(**file);
  std::string bytes;
  Encoder out(bytes);
  out.raw(trace_magic).u32(trace_version).u32(unfinished ? unfinished->runs : 0);
  encode_slot(out, std::nullopt);
  encode_slot(out, unfinished);
  out.u64(origin.boot).u64(origin.build).u64(origin.inherited.value);
  // The bytes are written before they are mapped. On a full disk, this write fails with an error, whereas a store into
  // a mapped page without disk space would kill the process.
  if (auto written = (*file)->write_at(0, bytes); !written) return fail(written.error());
  void* const mapped = ::mmap(nullptr, trace_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, (*file)->descriptor(), 0);
  if (mapped == MAP_FAILED) {
    return fail(Errc::io_error, fmt::format("map {}: {}", path, std::generic_category().message(errno)));
  }
  return std::shared_ptr<CommandTrace>(new CommandTrace(*static_cast<Slots*>(mapped)));
}

CommandTrace::~CommandTrace() {
  ::munmap(&slots_, trace_bytes);
}

}  // namespace flotilla::state
