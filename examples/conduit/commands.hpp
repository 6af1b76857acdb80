// What clients change. The rules of the tables validate the input, keep the counts, and remove what an article leaves.
#pragma once

#include "queries.hpp"

namespace conduit {

struct UserChange {
  MaybeText username, email, bio, image;
  std::optional<Password> password;
};
struct Draft {
  MaybeText title, description, body;
  std::optional<std::set<Text>> tagList;
};
struct NotYours {
  Text what;
  static constexpr std::string_view error_name = "not_yours";
};

constexpr Command<Id(User)> sign_up{"sign_up"};
constexpr Command<Account(UserChange)> edit_user{"blog.edit_user"};
constexpr Command<Profile(Text, bool)> follow{"blog.follow"};
constexpr Command<ShownArticle(Draft)> publish{"blog.publish"};
constexpr Command<ShownArticle(Text, Draft)> edit_article{"blog.edit_article"};
constexpr Command<void(Text)> remove_article{"blog.remove_article"};
constexpr Command<ShownArticle(Text, bool)> favor{"blog.favor"};
constexpr Command<ShownComment(Text, Text)> add_comment{"blog.add_comment", "slug", "body"};
constexpr Command<void(Text, Id)> remove_comment{"blog.remove_comment"};

inline Text slug_of(const Text& title, Id id) {
  Text slug;
  for (char c : title + " " + std::to_string(id)) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');  // std::tolower() depends on the member's locale
    const bool is_plain = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
    if (is_plain || (!slug.empty() && slug.back() != '-')) slug += is_plain ? c : '-';
  }
  return slug;
}

inline ShownArticle save_article(WriteTxn& txn, Id id, const Article& old, const Draft& draft) {
  const Text title = draft.title.value_or(old.title);
  articles(txn).put(
      id, {old.author, old.created, txn.time(), slug_of(title, id), title, draft.description.value_or(old.description),
           draft.body.value_or(old.body), draft.tagList.value_or(old.tags)});
  return show_article(txn, id);
}

inline Id my_article(model::Reader txn, const Text& slug) {
  const Id id = article_at(txn, slug);
  if (articles(txn).at(id).author != me(txn)) model::raise(NotYours{"article"});
  return id;
}

inline void add_commands(Commands& all) {
  const auto run_sign_up = [](WriteTxn& txn, const User& user) { return users(txn).append(user); };
  // No rule holds before the first migration, so nobody may sign up until it has added the last one.
  all.add(sign_up, run_sign_up, model::needs(users, by_username, by_email, has_short_image));
  all.add(edit_user, [](WriteTxn& txn, const UserChange& to) {
    if (to.password) model::end_sign_ins(txn, issuer.name, std::to_string(me(txn)));
    return account_of(users(txn).update(me(txn), [&](User& user) {
      user = {to.username.value_or(user.username), to.email.value_or(user.email), to.bio.value_or(user.bio),
              to.image.value_or(user.image), to.password.value_or(user.password)};
    }));
  });
  all.add(follow, [](WriteTxn& txn, const Text& name, bool on) {
    const Follow key{me(txn), user_named(txn, name).value()};
    on ? follows(txn).insert(key, txn.time()) : follows(txn).remove(key);
    return profile_of(txn, key.author);
  });

  all.add(publish, [](WriteTxn& txn, const Draft& draft) {
    return save_article(txn, article_ids.next(txn), {.author = me(txn), .created = txn.time()}, draft);
  });
  all.add(edit_article, [](WriteTxn& txn, const Text& slug, const Draft& draft) {
    const Id id = my_article(txn, slug);
    return save_article(txn, id, articles(txn).at(id), draft);
  });
  all.add_removing(remove_article,
                   [](WriteTxn& txn, const Text& slug) { articles(txn).remove(my_article(txn, slug)); });
  all.add(favor, [](WriteTxn& txn, const Text& slug, bool on) {
    const Favorite key{article_at(txn, slug), me(txn)};
    on ? favorites(txn).insert(key, txn.time()) : favorites(txn).remove(key);
    return show_article(txn, key.article);
  });

  all.add(add_comment, [](WriteTxn& txn, const Text& slug, const Text& body) {
    return show_comment(txn, comments(txn).append({article_at(txn, slug), me(txn), txn.time(), body}));
  });
  all.add_removing(remove_comment, [](WriteTxn& txn, const Text& slug, Id id) {
    const Comment comment = comments(txn).at(id);
    if (comment.article != article_at(txn, slug)) model::raise(model::Missing{"comments", std::to_string(id)});
    if (comment.author != me(txn)) model::raise(NotYours{"comment"});
    comments(txn).remove(id);
  });
}

}  // namespace conduit
