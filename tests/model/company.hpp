// Tables that refer to each other and to themselves, with each kind of rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "flotilla/model.hpp"

namespace flotilla::model_test::company {

struct Team {
  std::optional<int> head;
};
struct Person {
  std::string team;
  std::optional<int> boss;
  std::int64_t pay = 0;
};
struct TaskKey {
  int owner = 0;
  std::string title;
};
struct Task {
  int reviewer = 0;
  std::optional<int> hours;
};

constexpr model::TableName<int> a_person{"people"};
constexpr auto by_head = model::reference("by_head", a_person, &Team::head);
constexpr auto teams = model::table<std::string, Team>("teams", by_head);

constexpr auto by_team = model::reference("by_team", teams, &Person::team).cascade();
constexpr auto by_boss = model::reference("by_boss", a_person, &Person::boss).cascade().log_structured();
constexpr auto is_paid = model::check("is_paid", [](const Person& person) { return person.pay > 0; });
constexpr auto payroll = model::total("payroll", &Person::team).sum(&Person::pay);
constexpr auto people = model::table<int, Person>("people", by_team, by_boss, is_paid, payroll);

constexpr auto of_owner = model::reference("of_owner", people).cascade();
constexpr auto has_reviewer = model::reference("has_reviewer", people, &Task::reviewer).unindexed();
constexpr auto effort = model::total("effort").sum(&Task::hours, &TaskKey::owner);
constexpr auto tasks = model::table<TaskKey, Task>("tasks", of_owner, has_reviewer, effort);

constexpr auto locks = model::table<TaskKey, bool>("locks", model::reference("of_task", tasks));
constexpr auto rooms = model::table<std::pair<std::string, int>, bool>("rooms", model::reference("of_team", teams));
constexpr auto notes =
    model::table<int, TaskKey>("notes", model::reference("by_task", tasks, &TaskKey::owner, &TaskKey::title).cascade());

}  // namespace flotilla::model_test::company
