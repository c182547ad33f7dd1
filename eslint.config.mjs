import eslint from "@eslint/js";
import typescriptEslint from "typescript-eslint";

const programs = ["scripts/**", "test/**"];

// A command that the reader is told to run. In "pulumi up waits", it is only the subject of a sentence.
const commandInText = [
  String.raw`(?:[Rr]un:?|[Tt]ry:?|with:|&&) .?pulumi (?:up|preview|refresh|cancel|stack export)(?! --stack)`,
  String.raw`pulumi config (?:set|rm) (?!--path\W+[a-z]+ [a-z]+ [a-z])`,
  String.raw`install pulumi-talos-upgrade (?!--help|verify-backup |list-backups <|report state)`,
  String.raw`" to allow`,
].join("|");

const typedCommands = {
  create: (context) => ({
    [`Literal[value=/${commandInText}/], TemplateElement[value.cooked=/${commandInText}/]`]: (
      node,
    ) => {
      const message =
        "Build the command with provider/errors/commands, so that it names the stack.";
      context.report({ node, message });
    },
  }),
};

export default typescriptEslint.config(
  {
    ignores: [
      "dist/",
      "scratch/",
      "node_modules/",
      "simulator/proto/generated/",
      "stacks/provisioning/",
    ],
  },
  eslint.configs.recommended,
  {
    files: ["**/*.ts"],
    extends: [typescriptEslint.configs.strict],
    rules: {
      "no-else-return": "error",
      "@typescript-eslint/consistent-type-imports": "error",
      "@typescript-eslint/max-params": ["error", { max: 4 }],
      "@typescript-eslint/no-unused-vars": [
        "error",
        { argsIgnorePattern: "^_", ignoreRestSiblings: true },
      ],
    },
  },
  {
    // Rules that need type information are slow, so they apply only to the code that is shipped.
    files: ["{provider,components,plugin,cli}/**/*.ts"],
    languageOptions: { parserOptions: { project: "tsconfig.build.json" } },
    rules: {
      "@typescript-eslint/await-thenable": "error",
      "@typescript-eslint/no-base-to-string": "error",
      "@typescript-eslint/no-floating-promises": "error",
      "@typescript-eslint/no-misused-promises": "error",
      "@typescript-eslint/no-unsafe-argument": "error",
      "@typescript-eslint/no-unsafe-assignment": "error",
      "@typescript-eslint/no-unsafe-return": "error",
      "@typescript-eslint/only-throw-error": "error",
      "@typescript-eslint/switch-exhaustiveness-check": [
        "error",
        { considerDefaultExhaustiveForUnions: true },
      ],
      "@typescript-eslint/unbound-method": "error",
    },
  },
  {
    files: ["{provider,simulator,components}/**/*.ts"],
    ignores: ["provider/adapters/system/**", "provider/ports/waiting.ts", "simulator/cluster/**"],
    rules: {
      "no-restricted-syntax": [
        "error",
        {
          selector:
            "MemberExpression[object.name='Date'][property.name='now'], NewExpression[callee.name='Date'][arguments.length=0]",
          message: "Use the Clock port, or the simulated cluster's clock.",
        },
        {
          selector: "Identifier[name=/^set(Timeout|Interval)$/]",
          message: "Sleep through the Clock port, or the simulated cluster's clock.",
        },
        {
          selector:
            "MemberExpression[object.name='Math'][property.name='random'], Identifier[name='randomUUID']",
          message: "Take random values as an argument, or from the simulated cluster's seed.",
        },
      ],
    },
  },
  {
    files: ["**/*.ts"],
    ignores: ["index.ts", "provider/adapters/system/**", "cli/**", ...programs],
    rules: {
      "no-restricted-properties": [
        "error",
        {
          object: "process",
          property: "env",
          message: "Take the value as an argument from provider/adapters/system.",
        },
      ],
    },
  },
  {
    files: ["**/*.ts"],
    ignores: [
      "provider/adapters/system/{pulumi-command,run-child,supervisor,temporary-directory,terminal}.ts",
      "simulator/processes/**",
      ...programs,
    ],
    rules: {
      "no-restricted-imports": [
        "error",
        ...["node:child_process", "child_process", "execa"].map((name) => ({
          name,
          message:
            "Use provider/adapters/system/run-child, which loads execa lazily and ends the child when this process exits.",
        })),
      ],
    },
  },
  {
    files: ["{provider,components,cli}/**/*.ts"],
    ignores: ["provider/model/parse-yaml.ts"],
    rules: {
      // A different rule from the one above, since a later setting of the same rule would replace that one.
      "@typescript-eslint/no-restricted-imports": [
        "error",
        {
          name: "yaml",
          importNames: ["parse", "parseDocument", "parseAllDocuments"],
          message: "Use provider/model/parse-yaml: by default the library takes quadratic time.",
        },
      ],
    },
  },
  {
    files: ["{provider,cli}/**/*.ts"],
    ignores: ["provider/errors/render.ts"],
    plugins: { local: { rules: { "typed-commands": typedCommands } } },
    rules: { "local/typed-commands": "error" },
  },
  {
    files: ["**/*.mjs"],
    languageOptions: { globals: { process: "readonly", console: "readonly" } },
  },
);
