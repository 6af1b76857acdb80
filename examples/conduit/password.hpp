// Hashing is slow and takes a random salt, so no command may do it. The password itself thus never enters the log.
#pragma once

#include <array>
#include <stdexcept>
#include <string_view>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

namespace conduit {

struct Password {
  std::array<unsigned char, 16> salt = {};
  std::array<unsigned char, 32> hash = {};

  static Password of(std::string_view text) {
    Password password;
    if (RAND_bytes(password.salt.data(), sizeof salt) != 1) throw std::runtime_error("there are no random numbers");
    return {password.salt, password.scrypt(text)};
  }
  bool is(std::string_view text) const { return CRYPTO_memcmp(scrypt(text).data(), hash.data(), hash.size()) == 0; }

  /// These costs (N, r and p) take 16 MiB. Changing them invalidates the stored hashes.
  decltype(hash) scrypt(std::string_view text) const {
    decltype(hash) out;
    if (!EVP_PBE_scrypt(text.data(), text.size(), salt.data(), salt.size(), 1 << 14, 8, 5, 0, out.data(), out.size()))
      throw std::runtime_error("scrypt has failed");
    return out;
  }
};

}  // namespace conduit
