#include "db/open/opening.hpp"

#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "net/port/port.hpp"
#include "net/wire/hello.hpp"

namespace flotilla::db {
namespace {

constexpr std::size_t request_line_bytes_max = 4096;
constexpr std::string_view still_opening = "this member is still opening its database";

/// Reads until the peer closes the connection. Closing a socket with unread bytes resets it, which could discard the
/// answer.
void drain_until_closed(const std::shared_ptr<Stream>& stream) {
  stream->async_read(request_line_bytes_max, [stream](const Result<Bytes>& bytes) {
    if (bytes && !bytes->empty()) drain_until_closed(stream);
  });
}

void answer_and_finish(const std::shared_ptr<Stream>& stream, Bytes answer) {
  stream->async_write(std::move(answer), [stream](const Result<void>&) {
    stream->finish_writing();
    drain_until_closed(stream);
  });
}

std::string answer_to_probe(std::string_view request, unsigned converted) {
  const bool is_head = request.starts_with("HEAD ");
  const std::string_view target = request.substr(request.find(' ') + 1);
  const bool is_alive =
      (is_head || request.starts_with("GET ")) && (target.starts_with("/healthz ") || target.starts_with("/healthz?"));
  const std::string body = is_alive ? "ok\n"
                           : converted < 100
                               ? fmt::format("this member is converting its database, and has done {} %\n", converted)
                               : fmt::format("{}\n", still_opening);
  return fmt::format(
      "HTTP/1.1 {}\r\nContent-Type: text/plain\r\nCache-Control: no-store\r\nConnection: close\r\n"
      "{}Content-Length: {}\r\n\r\n{}",
      is_alive ? "200 OK" : "503 Service Unavailable",
      // Without an error code, a client would have to assume that its write may have run.
      // With `Refresh`, a browser shows the console as soon as the member is open.
      is_alive ? "" : "Flotilla-Error: no_leader\r\nRefresh: 2\r\n", body.size(), is_head ? "" : body);
}

void read_probe(const std::shared_ptr<Stream>& stream, const ConversionProgress& progress, std::string begun) {
  stream->async_read(request_line_bytes_max, [stream, progress, begun = std::move(begun)](const Result<Bytes>& bytes) {
    if (!bytes || bytes->empty()) return;
    std::string request = begun + *bytes;
    if (request.find('\n') == std::string::npos && request.size() < request_line_bytes_max)
      return read_probe(stream, progress, std::move(request));
    answer_and_finish(stream, answer_to_probe(request, progress ? progress->load() : 100));
  });
}

/// Refuses a connection with not_found, which is what a dial returns if nothing listens. That code tells a follower
/// that the process of its leader has ended.
void refuse_as_closed(Stream stream) {
  answer_and_finish(std::make_shared<Stream>(std::move(stream)),
                    net::encode_refusal(Error(Errc::not_found, std::string(still_opening))));
}

/// A file that checks for cancellation after every 4 MiB that were read. So the read of a small file is never
/// cancelled, which its caller might mistake for a missing file.
class CancellableReads final : public files::File {
 public:
  CancellableReads(std::unique_ptr<File> inner, std::shared_ptr<Cancellation> cancellation)
      : inner_(std::move(inner)), cancellation_(std::move(cancellation)) {}

  Result<std::string> read_at(std::uint64_t offset, std::size_t count) override {
    constexpr std::uint64_t unchecked_bytes_max = std::uint64_t{4} << 20;
    if (unchecked_bytes_ >= unchecked_bytes_max) {
      if (cancellation_->is_requested()) return fail(Cancellation::error());
      unchecked_bytes_ = 0;
    }
    auto bytes = inner_->read_at(offset, count);
    if (bytes) unchecked_bytes_ += bytes->size();
    return bytes;
  }
  Result<void> write_at(std::uint64_t offset, const iovec* parts, int count) override {
    return inner_->write_at(offset, parts, count);
  }
  Result<void> sync() override { return inner_->sync(); }
  Result<std::uint64_t> size() override { return inner_->size(); }
  Result<void> allocate(std::uint64_t bytes) override { return inner_->allocate(bytes); }
  int descriptor() const override { return inner_->descriptor(); }

 private:
  const std::unique_ptr<File> inner_;
  const std::shared_ptr<Cancellation> cancellation_;
  std::uint64_t unchecked_bytes_ = 0;
};

class CancellableFileSystem final : public files::FileSystem {
 public:
  CancellableFileSystem(std::unique_ptr<FileSystem> inner, std::shared_ptr<Cancellation> cancellation)
      : inner_(std::move(inner)), cancellation_(std::move(cancellation)) {}

  Result<std::unique_ptr<files::File>> open(const std::string& path, Mode mode) override {
    auto file = inner_->open(path, mode);
    if (!file || mode != Mode::read) return file;
    return std::make_unique<CancellableReads>(std::move(*file), cancellation_);
  }
  Result<void> rename(const std::string& from, const std::string& to) override { return inner_->rename(from, to); }
  Result<void> remove(const std::string& path) override { return inner_->remove(path); }
  Result<void> sync_directory(const std::string& directory) override { return inner_->sync_directory(directory); }
  Result<void> make_directory(const std::string& path) override { return inner_->make_directory(path); }
  Result<void> make_link(const std::string& target, const std::string& path) override {
    return inner_->make_link(target, path);
  }
  Result<std::string> read_link(const std::string& path) override { return inner_->read_link(path); }
  Result<std::vector<std::string>> list(const std::string& directory) override { return inner_->list(directory); }
  Result<bool> exists(const std::string& path) override { return inner_->exists(path); }
  Result<std::uint64_t> free_bytes(const std::string& directory) override { return inner_->free_bytes(directory); }

 private:
  const std::unique_ptr<FileSystem> inner_;
  const std::shared_ptr<Cancellation> cancellation_;
};

struct ProbePort {
  StreamMux mux;
  std::shared_ptr<void> probes = {};
};

}  // namespace

std::shared_ptr<void> answer_probes(StreamMux& port, const ConversionProgress& progress) {
  const auto serve = [progress](Stream stream) {
    read_probe(std::make_shared<Stream>(std::move(stream)), progress, {});
  };
  // These are the first letters of the HTTP methods.
  if (!port.peeked_service("CDGHOPT", serve, Admit::anyone)) return nullptr;
  return {&port, [](StreamMux* served) { served->remove_service('G'); }};
}

std::shared_ptr<void> listen_for_probes(const Options& options, std::shared_ptr<net::SecretFile> secrets,
                                        const ConversionProgress& progress) {
  if (options.listen.empty() || options.listen.ends_with(":0")) return nullptr;  // no probe could know the port
  // This temporary port logs nothing, because the member's own port will report any problem with a caller.
  const auto port = net::Port::start(
      {.unclassified_max = options.unclassified_max,
       .classify_timeout = options.classify_timeout,
       .connections_max = options.connections_max,
       .connections_per_address_max = options.connections_per_address_max,
       .service_threads = 1,
       .log_sink = [](LogLevel, std::string_view) {}},
      [](const Error&) {}, std::move(secrets));
  auto opened = std::make_shared<ProbePort>(ProbePort{net::make_stream_mux(port, true, false)});
  opened->probes = answer_probes(opened->mux, progress);
  for (Tag tag = 0; tag < net::application_tags_begin; ++tag) {
    if (!opened->mux.service(tag, refuse_as_closed)) return nullptr;
  }
  if (!opened->mux.also_listen(options.listen)) return nullptr;
  return opened;
}

bool Cancellation::is_requested() {
  if (ended_ || !check_) return false;
  if (!happened_ && check_()) happened_ = true;
  return happened_;
}

Error Cancellation::error() {
  return {Errc::shutting_down, "opening the database was cancelled. Nothing is lost"};
}

std::unique_ptr<files::FileSystem> with_cancellation(std::unique_ptr<files::FileSystem> inner,
                                                     std::shared_ptr<Cancellation> cancellation) {
  return std::make_unique<CancellableFileSystem>(std::move(inner), std::move(cancellation));
}

}  // namespace flotilla::db
