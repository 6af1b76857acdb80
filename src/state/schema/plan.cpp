#include "state/schema/plan.hpp"

#include <algorithm>

#include "base/declarations.hpp"
#include "state/schema/fit.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {
namespace {

const StoredTable* stored_in(const Catalog& catalog, std::string_view name) {
  const KnownTable* const known = catalog.schema ? catalog.schema->find(name) : nullptr;
  return known == nullptr ? nullptr : &known->stored;
}

class Plan {
 public:
  explicit Plan(const Catalog& catalog) : catalog_(catalog) {
    if (!catalog.schema) return;
    for (const auto& [name, known] : catalog.schema->tables()) {
      const auto& step = known->stored.step;
      if (step)
        steps_.push_back(
            {step->kind, name, step->name, Status::Step::State::running, step->rows_done, step->rows_total});
    }
  }

  void add_changes(const detail::TableDeclaration& table) {
    const StoredTable* const stored = recorded(table);
    const auto* const format = stored == nullptr ? nullptr : find_format(table, stored->format.layout);
    if (format == nullptr || stored->key_type != table.key_type || stored->format.row_type != format->row_type)
      add(StepKind::record, table.name, {});
    if (format != nullptr && stored->previous) add(StepKind::layout, table.name, format->layout);
    const std::size_t present = format == nullptr ? 0 : static_cast<std::size_t>(format - table.formats.data());
    for (std::size_t at = present + 1; at < table.formats.size(); ++at)
      add(StepKind::layout, table.name, table.formats[at].layout);
    for (const auto& index : table.indexes) {
      const StoredIndex* const built = stored == nullptr ? nullptr : stored->index(index.name);
      if (!index.is_dropped && (built == nullptr || built->phase == StoredIndex::Phase::removing))
        add(StepKind::index, table.name, index.name);
    }
  }

  void add_drops(const detail::TableDeclaration& table) {
    if (table.is_dropped) {
      const StoredTable* const stored = stored_in(catalog_, table.name);
      const bool exists =
          stored == nullptr ? catalog_.contains(table.name) : stored->phase != StoredTable::Phase::dropped;
      if (exists) add(StepKind::drop_table, table.name, {});
    } else if (const StoredTable* const stored = recorded(table)) {
      for (const auto& index : table.indexes) {
        if (index.is_dropped && stored->index(index.name) != nullptr) add(StepKind::drop_index, table.name, index.name);
      }
    }
  }

  std::vector<Status::Step> take() { return std::move(steps_); }

 private:
  const StoredTable* recorded(const detail::TableDeclaration& table) const {
    const StoredTable* const stored = stored_in(catalog_, table.name);
    return stored != nullptr && stored->phase == StoredTable::Phase::recorded ? stored : nullptr;
  }
  void add(StepKind kind, const std::string& table, const std::string& name) {
    Status::Step step{kind, table, name};
    if (const StoredTable* const stored = stored_in(catalog_, table)) {
      if (stored->step && stored->step->kind == kind && stored->step->name == name) return;
      if (stored->failure && stored->failure->kind == kind && stored->failure->name == name) {
        step.state = Status::Step::State::failed;
        step.failure = stored->failure->message;
      }
    }
    // What is about to be dropped need not be finished first.
    const auto is_needless = [&](const Status::Step& running) {
      return running.table == table &&
             (kind == StepKind::drop_table || (kind == StepKind::drop_index && running.name == name));
    };
    const auto needless = std::ranges::find_if(steps_, is_needless);
    needless == steps_.end() ? steps_.push_back(std::move(step)) : void(*needless = std::move(step));
  }

  const Catalog& catalog_;
  std::vector<Status::Step> steps_;
};

}  // namespace

std::vector<Status::Step> plan_steps(const detail::Declarations& program, const Catalog& catalog) {
  Plan plan(catalog);
  for (const auto& [name, table] : program.tables) {
    if (!table->is_dropped) plan.add_changes(*table);
  }
  for (const auto& [name, table] : program.tables) plan.add_drops(*table);
  return plan.take();
}

std::optional<std::string> first_unmet(const std::vector<detail::Needs>& needs, const Catalog& catalog) {
  for (const detail::Needs& one : needs) {
    const StoredTable* const stored = stored_in(catalog, one.table);
    for (const std::string& step : one.steps) {
      if (stored == nullptr || !stored->offers(step)) return index_table(one.table, step);
    }
  }
  return std::nullopt;
}

}  // namespace flotilla::state
