// Certificates for tests.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include <doctest/doctest.h>

#include "net/tls/secrets.hpp"

namespace flotilla::test {

/// An authority and the certificates that it signs, made by the program `openssl`.
class Authority {
 public:
  explicit Authority(const std::filesystem::path& directory, const std::string& name,
                     const std::string& subject = "authority")
      : base_(directory / name) {
    run("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 30 -subj /CN=" + subject +
        " -keyout " + file(".key") + " -out " + file(".crt"));
  }
  /// An intermediate authority.
  Authority(const Authority& root, const std::string& name) : base_(root.base_.parent_path() / name) {
    run("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 365 -subj /CN=" + name + " -CA " +
        root.file(".crt") + " -CAkey " + root.file(".key") + " -keyout " + file(".key") + " -out " + file(".crt"));
  }
  net::CredentialFiles sign(const std::string& who, bool with_authority, const std::string& days = "30",
                            const std::string& curve = "prime256v1") const {
    const std::string own = base_.string() + "." + who;
    run("req -newkey ec -pkeyopt ec_paramgen_curve:" + curve + " -nodes -subj /CN=" + who + " -keyout " + own +
        ".key -out " + own + ".csr");
    run("x509 -req -days " + days + " -in " + own + ".csr -CA " + file(".crt") + " -CAkey " + file(".key") +
        " -CAcreateserial -out " + own + ".crt");
    std::filesystem::permissions(own + ".key",
                                 std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
    return {{}, own + ".crt", own + ".key", with_authority ? file(".crt") : std::string()};
  }
  /// Appends a certificate with the same name and key to the authority's file.
  void renew(const std::string& days) const {
    run("x509 -in " + file(".crt") + " -key " + file(".key") + " -days " + days + " -out " + file(".new"));
    std::ofstream(file(".crt"), std::ios::app) << std::ifstream(file(".new")).rdbuf();
  }

 private:
  std::string file(const char* extension) const { return base_.string() + extension; }
  static void run(const std::string& arguments) {
    REQUIRE(std::system(("openssl " + arguments + " 2>/dev/null >&2").c_str()) == 0);
  }
  const std::filesystem::path base_;
};

}  // namespace flotilla::test
