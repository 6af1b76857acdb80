// Feeds the events of a durable consumer to a stream of NATS JetStream, in order. README.md describes it.
//
//   flotilla consumer create feed
//   to_nats feed nats://127.0.0.1:4222 shop 127.0.0.1:7481
#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <nats/nats.h>
#include <flotilla/client.hpp>
#include <flotilla/model/consumers.hpp>

using namespace flotilla;

namespace {

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : "";
}

auto nats_failure(std::string_view what) {
  const char* const reason = nats_GetLastError(nullptr);
  return fail(Errc::io_error, fmt::format("could not {}: {}", what, reason != nullptr ? reason : "no reason given"));
}

/// A part of a subject must not be empty or very long, and dots, spaces and wildcards have a meaning in it.
std::string subject_of(const std::string& stream, const model::DurableEvent& event) {
  std::string subject = stream + (event.operation == Write::Operation::notify ? ".topic." : ".table.");
  for (const char letter : event.table.substr(0, 255)) {
    const auto byte = static_cast<unsigned char>(letter);
    const bool is_plain = std::isalnum(byte) != 0 || letter == '_' || letter == '-';
    subject += is_plain ? std::string(1, letter) : fmt::format("%{:02X}", byte);
  }
  return event.table.empty() ? subject + "%" : subject;
}

/// The place of an event in the log: its entry, and its number within that.
using Place = std::pair<std::uint64_t, std::uint32_t>;

/// What a message says about the export, so that the next run can go on after it.
struct Progress {
  std::string id;        ///< of its event
  std::string after;     ///< reading after this position gives the next event, or earlier ones
  std::string position;  ///< the end of its page. The database refuses it after a fork

  Place place() const {
    Place place;
    char dot = 0;
    std::istringstream(id) >> place.first >> dot >> place.second;
    return place;
  }
};

class Destination {
 public:
  Destination(jsCtx* jetstream, std::string stream) : jetstream_(jetstream), stream_(std::move(stream)) {}

  /// Creates the stream on the first run. An existing one keeps its settings. Returns what its last message says, or
  /// nothing if that is gone. The consumer's own position then counts.
  Result<Progress> open(bool anew) {
    if (anew) js_DeleteStream(jetstream_, marker_.c_str(), nullptr, nullptr);
    const natsStatus found = find(stream_, sequence_);
    if (found != NATS_OK && found != NATS_NOT_FOUND) return nats_failure("find the stream " + stream_);
    std::uint64_t unused = 0;
    is_marked_ = find(marker_, unused) == NATS_OK;
    if (sequence_ == 0 && is_marked_) return lost_stream();
    if (found == NATS_NOT_FOUND) {
      if (create(stream_) != NATS_OK) return nats_failure("create the stream " + stream_);
      std::cerr << "Created the stream " << stream_
                << " with one replica. It lacks the events that the consumer has acknowledged so far.\n";
    }
    if (anew || sequence_ == 0) return Progress();
    natsMsg* message = nullptr;
    const natsStatus got =
        js_GetLastMsg(&message, jetstream_, stream_.c_str(), (stream_ + ".>").c_str(), nullptr, nullptr);
    if (got == NATS_NOT_FOUND) return Progress();  // the limits of the stream have removed its messages
    if (got != NATS_OK) return nats_failure("read the last message of " + stream_);
    const std::shared_ptr<natsMsg> owned(message, natsMsg_Destroy);
    const auto header = [message](const char* name) {
      const char* value = nullptr;
      return std::string(natsMsgHeader_Get(message, name, &value) == NATS_OK ? value : "");
    };
    const std::string position = header("Flotilla-Position");
    // A work queue removes the messages that are done, so the last one that remains need not be the last one that was sent.
    if (position.empty() || natsMsg_GetSequence(message) != sequence_) return Progress();
    return Progress{header("Nats-Msg-Id"), header("Flotilla-After"), position};
  }

  /// Fails if NATS says that the stream is gone, or lacks messages that it had.
  Result<void> check() const {
    std::uint64_t last = 0;
    const natsStatus found = find(stream_, last);
    return found == NATS_NOT_FOUND || (found == NATS_OK && last < sequence_) ? lost_stream() : Result<void>();
  }

  /// Waits until JetStream has stored the event. With several in flight, a later one could overtake one that fails.
  Result<void> publish(const model::DurableEvent& event, const std::string& json, const Progress& progress) {
    const std::string subject = subject_of(stream_, event);
    natsMsg* message = nullptr;
    if (natsMsg_Create(&message, subject.c_str(), nullptr, json.data(), static_cast<int>(json.size())) != NATS_OK)
      return nats_failure("make a message");
    const std::shared_ptr<natsMsg> owned(message, natsMsg_Destroy);
    natsMsgHeader_Set(message, "Nats-Msg-Id", progress.id.c_str());  // JetStream drops repetitions by this header
    natsMsgHeader_Set(message, "Flotilla-Position", progress.position.c_str());
    if (!progress.after.empty()) natsMsgHeader_Set(message, "Flotilla-After", progress.after.c_str());
    for (;;) {
      jsPubAck* stored = nullptr;
      const natsStatus status = js_PublishMsg(&stored, jetstream_, message, nullptr, nullptr);
      if (status == NATS_OK) return note(stored);
      if (status == NATS_MAX_PAYLOAD) {
        return fail(Errc::entry_too_large, fmt::format("the event {} for {} has {} bytes, and with its header exceeds "
                                                       "max_payload of the NATS server. Raise that limit",
                                                       progress.id, subject, json.size()));
      }
      if (status != NATS_TIMEOUT && status != NATS_NO_RESPONDERS) return nats_failure("store the event " + progress.id);
      std::cerr << "Trying " << subject << " again: " << natsStatus_GetText(status) << "\n";
      std::this_thread::sleep_for(std::chrono::seconds(1));
      if (auto whole = check(); !whole) return whole;
    }
  }

 private:
  natsStatus find(const std::string& stream, std::uint64_t& last_sequence) const {
    jsStreamInfo* info = nullptr;
    const natsStatus status = js_GetStreamInfo(&info, jetstream_, stream.c_str(), nullptr, nullptr);
    if (status == NATS_OK) last_sequence = info->State.LastSeq;
    jsStreamInfo_Destroy(info);
    return status;
  }

  natsStatus create(const std::string& stream) const {
    const std::string pattern = stream + ".>";
    const char* subjects = pattern.c_str();
    jsStreamConfig config;
    jsStreamConfig_Init(&config);
    config.Name = stream.c_str();
    config.Subjects = &subjects;
    config.SubjectsLen = 1;
    return js_AddStream(nullptr, jetstream_, &config, nullptr, nullptr);
  }

  Result<void> note(jsPubAck* stored) {
    sequence_ = std::max(sequence_, stored->Sequence);
    jsPubAck_Destroy(stored);
    if (!std::exchange(is_marked_, true) && create(marker_) != NATS_OK)
      std::cerr << "Could not create the stream " << marker_ << ", so a restart would not notice a lost stream.\n";
    return {};
  }

  tl::unexpected<Error> lost_stream() const {
    return fail(Errc::damaged,
                fmt::format("the stream {} has lost events that it had stored. Restore it from a backup, "
                            "or run this once with --anew to go on without them",
                            stream_));
  }

  jsCtx* const jetstream_;
  const std::string stream_;
  /// An empty stream that says that the other one has had events. It tells a lost stream from a first run.
  const std::string marker_ = stream_ + "_exported";
  bool is_marked_ = false;
  std::uint64_t sequence_ = 0;  ///< of the newest message that the stream is known to have
};

/// Repeats a call of the consumer until it succeeds, or fails for good.
template <class Call>
auto patiently(Call call) {
  constexpr std::array lasting{Errc::invalid_argument, Errc::not_found, Errc::damaged, Errc::wrong_cluster,
                               Errc::version_unsupported};
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
    auto result = call();
    if (result || std::ranges::any_of(lasting, [&](Errc code) { return result.error() == code; })) return result;
    std::cerr << "Trying again: " << result.error().message() << "\n";
  }
}

/// Returns the position after which to read. That of the stream counts, because the stream may be an older copy.
Result<std::string> resume(const model::Consumer& consumer, const Progress& last) {
  for (const std::string& position : {last.position, last.after}) {
    const auto page = patiently([&] { return consumer.read({.events_max = 1, .after = position}); });
    if (page) continue;
    if (page.error() != Errc::damaged) return fail(page.error());
    // The consumer also acknowledges entries without events, so this is usual after a long time without any.
    std::cerr << "The archive no longer reaches back to the last message, so this goes on where the consumer is.\n";
    return std::string();
  }
  return last.after;
}

Result<void> copy_events(const model::Consumer& consumer, Destination& destination, const Progress& last) {
  auto after = last.id.empty() ? std::string() : resume(consumer, last);
  if (!after) return fail(after.error());
  for (auto next_acknowledgement = std::chrono::steady_clock::now();;) {
    const auto page = patiently([&] { return consumer.read({1000, std::chrono::seconds(1), *after}); });
    if (!page) return fail(page.error());
    if (!page->events.empty() || std::chrono::steady_clock::now() >= next_acknowledgement) {
      if (auto whole = destination.check(); !whole) return whole;
      std::istringstream lines(model::json_lines(*page));
      for (const model::DurableEvent& event : page->events) {
        std::string json;
        std::getline(lines, json);
        if (Place(event.index.value, event.number) <= last.place()) continue;
        const Progress progress{event.id(), &event == &page->events.back() ? page->position : *after, page->position};
        if (auto stored = destination.publish(event, json, progress); !stored) return stored;
      }
      if (auto done = patiently([&] { return consumer.acknowledge(page->position); }); !done) return done;
      next_acknowledgement = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    }
    *after = page->position;
  }
}

Result<void> feed(const model::Consumer& consumer, const char* url, const std::string& stream, bool anew) {
  natsConnection* connection = nullptr;
  if (natsConnection_ConnectTo(&connection, url) != NATS_OK) return nats_failure("connect to NATS");
  const std::shared_ptr<natsConnection> owned_connection(connection, natsConnection_Destroy);
  jsCtx* jetstream = nullptr;
  if (natsConnection_JetStream(&jetstream, connection, nullptr) != NATS_OK) return nats_failure("use JetStream");
  const std::shared_ptr<jsCtx> owned_jetstream(jetstream, jsCtx_Destroy);
  Destination destination(jetstream, stream);
  return destination.open(anew).and_then(
      [&](const Progress& last) { return copy_events(consumer, destination, last); });
}

}  // namespace

int main(int count, char** arguments) {
  const bool anew = count > 1 && std::string_view(arguments[1]) == "--anew";
  if (anew) --count, ++arguments;
  if (count < 5) {
    std::cerr << "usage: to_nats [--anew] CONSUMER NATS_URL STREAM MEMBER...\n";
    return 64;
  }
  auto client = Client::open({.addresses = {arguments + 4, arguments + count},
                              .secret_file = variable("FLOTILLA_SECRET"),
                              .authority_file = variable("FLOTILLA_AUTHORITY"),
                              .token = variable("FLOTILLA_TOKEN"),
                              .token_file = variable("FLOTILLA_TOKEN_FILE")});
  const Result<void> fed = client.and_then([&](Client& opened) {
    return feed({opened, arguments[1]}, arguments[2], arguments[3], anew);
  });
  if (fed) return 0;
  std::cerr
      << "to_nats: " << fed.error().message() << "\n"
      << (fed.error() == Errc::wrong_cluster
              ? "The stream may have changes that the database has lost. Rebuild it, and run this once with --anew.\n"
              : "No event was skipped. Start again once that is solved.\n");
  return 1;
}
