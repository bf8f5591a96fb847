/* AlterUserScramCredentials (key 51). */
#pragma once

#include "wire/codec.h"

struct alter_user_scram_credentials_request_deletion {
        struct wire_str name;
        int8_t mechanism;
};

struct alter_user_scram_credentials_request_upsertion {
        struct wire_str name;
        int8_t mechanism;
        int32_t iterations;
        struct wire_bytes salt;
        struct wire_bytes salted_password;
};

struct alter_user_scram_credentials_request {
        WIRE_ARRAY(struct alter_user_scram_credentials_request_deletion) deletions;
        WIRE_ARRAY(struct alter_user_scram_credentials_request_upsertion) upsertions;
};

extern const struct wire_struct alter_user_scram_credentials_request_deletion_wire;
extern const struct wire_struct alter_user_scram_credentials_request_upsertion_wire;
extern const struct wire_message alter_user_scram_credentials_request_wire;

struct alter_user_scram_credentials_response_result {
        struct wire_str user;
        int16_t error_code;
        struct wire_str error_message; /* may be null */
};

struct alter_user_scram_credentials_response {
        int32_t throttle_time_ms;
        WIRE_ARRAY(struct alter_user_scram_credentials_response_result) results;
};

extern const struct wire_struct alter_user_scram_credentials_response_result_wire;
extern const struct wire_message alter_user_scram_credentials_response_wire;
