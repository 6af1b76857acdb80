// A client of the members, which checks all answers that it gets.
#pragma once

#include <cstdint>
#include <random>
#include <string>

#include "flotilla/error.hpp"
#include "flotilla/stream.hpp"
#include "wire.hpp"
#include "world.hpp"

namespace chaos {

struct Answer {
  enum class Outcome : std::uint8_t { ok, refused, unknown };
  Outcome outcome = Outcome::unknown;
  flotilla::Errc code{};
  std::string text;  ///< a value, or the message of an error
  Nanoseconds begin = 0;
  Nanoseconds end = Call::unknown;

  bool ok() const { return outcome == Outcome::ok; }
  State value() const { return std::stoll(text); }
};

/// One client, which calls one member after the other. Only one thread may use it.
class Client {
 public:
  Client(World& world, std::uint64_t seed) : world_(world), random_(seed) {}

  /// Calls until the world is ending. `reads_only`: a member that leads no more, and does not know it yet, must not answer
  /// any of its dense reads.
  void run(bool reads_only);
  /// Reads until a member answers. Returns false if none does.
  bool read_at_last(Object& object);

 private:
  enum class Kind : std::uint8_t { command, repeated, read, local };

  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }

  void use(Object& object);
  bool read(Object& object);
  void write(Object& object);
  void swap(Object& object);
  void append(Object& object);
  /// A request with a name. The client repeats it, on any member, until it has the result.
  void change_once(Object& object, const std::string& name, const std::string& arguments);
  void record(Object& object, const Answer& answer, Call call, std::int64_t appended = 0);

  Answer command(const std::string& name, const Object& object, const std::string& arguments,
                 const std::string& id = "-");
  Answer ask_to_read(const char* how, const Object& object);
  Answer ask(const std::string& request, Kind kind);
  void check_index(const std::string& request, Kind kind, const Indexes::Newest& before, std::uint64_t index);
  static bool is_disputed(const Answer& answer);
  void check_error(const std::string& request, const Answer& answer);
  bool connect();
  /// Returns nothing if the connection is lost, or if the answer takes too long.
  Words exchange(const std::string& request);

  World& world_;
  std::mt19937_64 random_;
  flotilla::Stream stream_;
  std::string run_;  ///< of the member
};

}  // namespace chaos
