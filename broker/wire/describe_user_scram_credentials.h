/* DescribeUserScramCredentials (key 50). */
#pragma once

#include "wire/codec.h"

struct describe_user_scram_credentials_request_user {
        struct wire_str name;
};

struct describe_user_scram_credentials_request {
        WIRE_ARRAY(struct describe_user_scram_credentials_request_user) users; /* may be null */
};

extern const struct wire_struct describe_user_scram_credentials_request_user_wire;
extern const struct wire_message describe_user_scram_credentials_request_wire;

struct describe_user_scram_credentials_response_credential_info {
        int8_t mechanism;
        int32_t iterations;
};

struct describe_user_scram_credentials_response_result {
        struct wire_str user;
        int16_t error_code;
        struct wire_str error_message; /* may be null */
        WIRE_ARRAY(struct describe_user_scram_credentials_response_credential_info) credential_infos;
};

struct describe_user_scram_credentials_response {
        int32_t throttle_time_ms;
        int16_t error_code;
        struct wire_str error_message; /* may be null */
        WIRE_ARRAY(struct describe_user_scram_credentials_response_result) results;
};

extern const struct wire_struct describe_user_scram_credentials_response_credential_info_wire;
extern const struct wire_struct describe_user_scram_credentials_response_result_wire;
extern const struct wire_message describe_user_scram_credentials_response_wire;
