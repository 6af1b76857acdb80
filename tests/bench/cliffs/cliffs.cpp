// Compares five kinds of work that are hard for one member with easy work of the same size. Each round runs both, with fixed counts.
//
//   cliffs [--rounds N] [--only count|live|ids|queue|large] [--directory DIR]
#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <exception>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "figures.hpp"
#include "random.hpp"
#include "subject.hpp"
#include "tpcc/flags.hpp"

namespace flotilla::bench::cliffs {
namespace {

using Call = Subject::Call;

struct Settings {
  int rounds;
  std::string directory;
};

Subject::Choice puts_among(Number rows) {
  return [rows](Number number) { return Call{"put", Random(number).below(rows), number}; };
}

void counts(const Settings& settings, Figures& figures) {
  constexpr Number rows = 1'000'000;
  constexpr Number repeats = 5;
  Subject subject(settings.directory);
  subject.fill("numbers", rows + 1);
  const auto expect = [](Number found) {
    if (found != rows) throw std::logic_error("the count is wrong");
  };
  const std::string base = "count() in a read transaction, rows";
  const auto measure = [&](const std::string& name, const auto& count) {
    figures.measure(name, name == base ? "" : base, repeats * rows, [&] {
      for (Number i = 0; i < repeats; ++i) count();
      return Seconds();
    });
  };
  expect(subject.db().query(count_numbers()).value());
  for (int round = 0; round < settings.rounds; ++round) {
    measure(base, [&] {
      const ReadTxn txn = subject.db().read().value();
      expect(numbers(txn).range(1).count());
    });
    measure("in a query", [&] { expect(subject.db().query(count_numbers()).value()); });
    measure("in a command", [&] { subject.call({"count", rows, 0}); });
    measure("in a command that has written to the table", [&] { subject.call({"count", rows, 1}); });
  }
}

void live_queries(const Settings& settings, Figures& figures) {
  constexpr Number queries = 10'000;
  constexpr Number calls = 50'000;
  Subject subject(settings.directory);
  subject.fill("fill", 10);
  const std::string base = "puts to ten rows, 64 in flight";
  const auto put = [&] { return subject.run(64, calls, puts_among(10)); };
  const auto beside = [&](const std::string& kind, Number distinct) {
    std::vector<std::atomic<Number>> shown(queries);
    std::vector<model::LiveQuery> all;
    for (Number i = 0; i < queries; ++i) {
      const auto show = [&shown, i](const auto& answer) { shown[i] = answer.value().value; };
      all.push_back(subject.db().live_query(sum_from(0, i % distinct), show).value());
    }
    const auto until_current = [&] {
      const Number sum = subject.db().query(sum_from(0, 0)).value();
      for (const auto& one : shown) {
        while (one != sum) std::this_thread::sleep_for(std::chrono::milliseconds(1));
      }
      return Seconds();
    };
    until_current();
    figures.measure("beside 10,000 " + kind + " live queries of these rows", base, calls, put);
    figures.measure("last results of the " + kind + " queries", "", queries, until_current);
    figures.measure("ending the " + kind + " queries", "", queries, [&] { return all.clear(), Seconds(); });
  };
  for (int round = 0; round < settings.rounds; ++round) {
    figures.measure(base, "", calls, put);
    beside("equal", 1);
    beside("different", queries);
  }
}

void request_ids(const Settings& settings, Figures& figures) {
  constexpr Number remembered = 400'000;
  constexpr Number calls = 40'000;
  const auto none = [](Number) { return std::string(); };
  const auto random = [](Number number) { return fmt::format("{:016x}{:016x}", Random(number).next(), number); };
  const auto timed = [](Number number) {
    const auto now = std::chrono::floor<std::chrono::milliseconds>(Clock::now().time_since_epoch());
    return fmt::format("{:012x}{:016x}{:08x}", now.count(), Random(number).next(), number);
  };
  struct Contender {
    std::string name;
    std::string (*id_of)(Number);
    Subject subject;

    Seconds run(Number count) {
      return subject.run(256, count, [this](Number number) {
        return Call{"put", Random(number).below(1000), number, id_of(number)};
      });
    }
  };
  std::array all{Contender{"puts to 1,000 rows, 256 in flight", none, Subject(settings.directory)},
                 Contender{"with ids that begin with the time", timed, Subject(settings.directory)},
                 Contender{"with random ids", random, Subject(settings.directory)}};
  const auto measure = [&](const std::string& which, Number count) {
    for (Contender& one : all)
      figures.measure(which + one.name, &one == all.data() ? "" : which + all[0].name, count,
                      [&] { return one.run(count); });
  };
  measure("the first 400,000 (one round), ", remembered);
  for (int round = 0; round < settings.rounds; ++round) measure("40,000 more, ", calls);
}

void queue(const Settings& settings, Figures& figures) {
  constexpr Number rows = 1'000'000;
  constexpr Number calls = 200'000;
  const Subject::Choice put = puts_among(rows);
  const Subject::Choice mix = [&](Number number) { return number % 20 == 0 ? Call{"job", 100} : put(number); };
  Subject plain(settings.directory);
  Subject mixed(settings.directory);
  mixed.call({"job", 100});
  for (Subject* const one : {&plain, &mixed}) one->fill("fill", rows);
  const std::string base = "puts to a million rows, 256 in flight";
  for (int round = 0; round < settings.rounds; ++round) {
    figures.measure(base, "", calls, [&] { return plain.run(256, calls, put); });
    figures.measure("one in twenty uses a queue", base, calls, [&] { return mixed.run(256, calls, mix); });
  }
}

/// Each round needs new files, because the member may compact them.
void large_values(const Settings& settings, Figures& figures) {
  constexpr Number calls = 300;
  constexpr Number few_rows = 400'000;
  const Subject::Choice blob = [](Number number) { return Call{"blob", number, 256U << 10}; };
  const auto name_of = [](const char* which, Number rows) {
    return fmt::format("the {} 300 puts of 256 KiB after random puts to {} rows", which, rows);
  };
  for (int round = 0; round < settings.rounds; ++round) {
    for (const Number rows : {few_rows, 10 * few_rows}) {
      Subject subject(settings.directory);
      subject.fill("fill", rows);
      subject.run(16, rows / 50, puts_among(rows));
      subject.settle();
      for (const char* const which : {"first", "next"}) {
        figures.measure(name_of(which, rows), rows == few_rows ? "" : name_of(which, few_rows), calls,
                        [&] { return subject.run(1, calls, blob); });
      }
    }
  }
}

void run(tpcc::Flags flags) {
  using Part = std::pair<std::string, void (*)(const Settings&, Figures&)>;
  std::vector<Part> parts{
      {"count", counts}, {"live", live_queries}, {"ids", request_ids}, {"queue", queue}, {"large", large_values}};
  const Settings settings{flags.number("--rounds", 5), flags.text("--directory", ".")};
  const std::string only = flags.text("--only");
  flags.expect_no_more();
  std::erase_if(parts, [&](const Part& part) { return !only.empty() && part.first != only; });
  if (parts.empty()) throw std::invalid_argument("--only takes count, live, ids, queue or large");
  Figures::print_heading();
  for (const auto& [name, measure] : parts) {
    Figures figures;
    measure(settings, figures);
    figures.print();
  }
}

}  // namespace
}  // namespace flotilla::bench::cliffs

int main(int count, char** words) try {
  flotilla::bench::cliffs::run(tpcc::Flags(count, words));
  return 0;
} catch (const std::exception& thrown) {
  std::fprintf(stderr, "cliffs: %s\n", thrown.what());
  return 1;
}
