#include <optional>
#include <utility>

#include <flotilla/flotilla.hpp>
#include "contender.hpp"
#include "hand_made.hpp"
#include "runs.hpp"
#include "tpcc/assembly.hpp"
#include "tpcc/terminals.hpp"
#include "unreferenced.hpp"

namespace tpcc {
namespace {

flotilla::Options options_for(const std::filesystem::path& directory, std::optional<std::size_t> write_buffer_bytes) {
  flotilla::Options options{.data_dir = directory};
  if (write_buffer_bytes) options.write_buffer_bytes = write_buffer_bytes;
  return options;
}

class OnFlotilla final : public Contender {
 public:
  OnFlotilla(const std::filesystem::path& directory, const Scale& scale, Program program,
             std::optional<std::size_t> write_buffer_bytes = {})
      : program_(std::move(program)),
        db_(flotilla::DB::open(options_for(directory, write_buffer_bytes), program_.commands).value()) {
    flotilla::bench::must(db_.migrate());
    scale_ = load(db_, scale).value();
  }

  Tally run(Random& random, int in_flight, const GoesOn& goes_on) override {
    return run_terminals(db_, program_, scale_, random, in_flight, goes_on).value();
  }
  void checkpoint() override { flotilla::bench::must(db_.checkpoint().get()); }
  bool is_consistent() override {
    const flotilla::ReadTxn txn = db_.read().value();
    flotilla::bench::must(model::verify(txn, program_.commands));
    return program_.violated_conditions(txn).empty();
  }

 private:
  Program program_;
  flotilla::DB db_;
  Scale scale_;
};

}  // namespace

std::unique_ptr<Contender> on_hand_made_indexes(const std::filesystem::path& directory, const Scale& scale) {
  Program program = program_without_tables<hand_made::Schema>();
  program.commands.add(hand_made::Schema::tables());
  return std::make_unique<OnFlotilla>(directory, scale, std::move(program));
}

std::unique_ptr<Contender> on_declared_indexes(const std::filesystem::path& directory, const Scale& scale,
                                               std::optional<std::size_t> write_buffer_bytes) {
  return std::make_unique<OnFlotilla>(directory, scale, program_of<unreferenced::Schema>(), write_buffer_bytes);
}

std::unique_ptr<Contender> on_declared_references(const std::filesystem::path& directory, const Scale& scale) {
  return std::make_unique<OnFlotilla>(directory, scale, program_of<month_one::Schema>());
}

}  // namespace tpcc
