// The rules for JavaScript files. The type checker reports undefined names.
import js from "@eslint/js";

export default [js.configs.recommended, { rules: { "no-undef": "off" } }];
