using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Checks that the settings reference matches the settings catalog.</summary>
/// <remarks>
/// Regenerate the page with <c>GRAFT_REWRITE=1 ./test --filter-class '*SettingsPageTests'</c>, then review the diff.
/// </remarks>
public sealed class SettingsPageTests
{
    private static readonly Dictionary<Setting, string> Sample = new()
    {
        [SettingCatalog.Cluster] = "10.0.0.1:8080,10.0.0.2:8080,10.0.0.3:8080",
        [SettingCatalog.SecretFile] = "/etc/graft/secret",
        [SettingCatalog.Authority] = "/etc/graft/ca.pem",
        [SettingCatalog.Certificate] = "/etc/graft/node.pem",
        [SettingCatalog.Key] = "/etc/graft/node-key.pem",
        [SettingCatalog.Listen] = "10.0.0.2:8080",
        [SettingCatalog.Data] = "/var/lib/graft",
        [SettingCatalog.Name] = "db2",
    };

    [Fact]
    public void The_settings_reference_is_up_to_date()
    {
        string page = string.Join(
            "\n",
            [
                "# Configuration reference: settings and environment variables",
                "",
                "This page lists the settings of the `graft` command and of nodes. A flag takes precedence over an",
                "environment variable, which takes precedence over a configuration file. `graft config explain` shows",
                "the value and source of every setting. `graft init` writes a configuration file that describes all",
                "node settings, and the [command reference](commands.md) describes each flag.",
                "",
                "Configuration files are in YAML, with lines such as `timeout: 5s`. Graft reads these files:",
                "",
                "| File | Applies to |",
                "|---|---|",
                "| The file in `--config` or `GRAFT_CONFIG` | Commands and nodes. No other file is read. "
                    + "`none` reads no file |",
                "| `~/.config/graft/config.yml` | Commands |",
                "| `graft.yml` in the current directory | Nodes that you start in that directory |",
                "| `/etc/graft/graft.yml` | Commands and nodes, unless another file contains the setting |",
                "",
                "Relative paths in a configuration file are resolved against the current directory. `graft init DIR`",
                "writes absolute paths, so that the generated file works from any directory. An unknown setting in a",
                "configuration file is an error. So are a `null` and settings after the first YAML document.",
                "",
                "Graft doesn't expand `~` or variables, and rejects them in `data`, `archive` and `history`. An empty",
                "value usually comes from an unset variable, so a node rejects it for these settings:",
                string.Join(", ", SettingCatalog.ProtectiveFor(SettingUse.Nodes).Select(static each => $"`{each.Key}`"))
                    + ".",
                "A node also refuses to start if a context or a client's credentials would hide one of them.",
                "With `--no-bootstrap`, `cluster` may be empty. Graft doesn't read a default file whose name ends",
                "with `.yaml`, and reports an error if it contains settings.",
                "",
                "Each entry below starts with the configuration key, the flag and the environment variable. Tokens",
                "and passwords have no configuration key, because a configuration file must not contain secrets.",
                "",
                "## For commands and nodes",
                "",
                .. List(SettingUse.Commands | SettingUse.Nodes),
                "",
                "## For commands",
                "",
                .. List(SettingUse.Commands),
                "",
                "## For nodes",
                "",
                .. List(SettingUse.Nodes),
                "",
                "Addresses differ between nodes, but `secret-file`, `fsm`, `sqlite` and `election-timeout` should be",
                "the same on all nodes. If the election timeouts differ, the leader bases its",
                "[read lease](../concepts/reads.md#what-a-lease-is) on the shortest timeout. `foreign-keys` and",
                "`time-zone` configure a new cluster. To change `foreign-keys` in an existing cluster, restart all",
                "members with the new value. To change the time zone, run `graft configuration set`.",
                "",
                "A configuration file can also set the election timeout in milliseconds, with the key `election` in a",
                "`timeouts` section. That section also accepts `heartbeat`, which has no effect because a leader",
                "always sends ten heartbeats per election timeout.",
                "",
                "`NO_COLOR=1` disables colored output, and `CLICOLOR_FORCE=1` enables it even in a pipe.",
                "",
                "## Sample graft.yml",
                "",
                "This file configures one node of a three-node cluster with a cluster secret and TLS. The other node",
                "settings are commented out, with their defaults. To bootstrap the cluster and create the secret and",
                "the certificates, follow",
                "[Set up a three-node production cluster](../operations/three-machines.md).",
                "",
                "```yaml",
                InitVerb.TextOf(Sample).ReplaceLineEndings("\n").TrimEnd(),
                "```",
                "",
                "## Contexts",
                "",
                "A context is a named cluster address with its credentials. To save one, run",
                "`graft config set-context NAME -c HOST:PORT --user ada`. `graft config use-context NAME` selects a",
                "context for all commands, and `--context NAME` or `GRAFT_CONTEXT` selects one for a single command.",
                "",
                "If you specify a different cluster with `-c` or `GRAFT_CLUSTER`, the context's credentials aren't",
                "used unless you also pass `--context`. This rule prevents sending credentials to the wrong cluster.",
                "",
            ]
        );
        string path = Path.Combine(SourceTree.Root, "docs", "reference", "environment.md");
        bool isOther = !File.Exists(path) || File.ReadAllText(path) != page;
        if (isOther && Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1")
        {
            // Fail, so that a rewrite cannot be mistaken for a passing run.
            File.WriteAllText(path, page);
            Assert.Fail("The page was rewritten.");
        }

        Assert.Equal(page, File.ReadAllText(path), ignoreLineEndingDifferences: true);
    }

    private static IEnumerable<string> List(SettingUse use)
    {
        foreach (Setting setting in SettingCatalog.All.Where(setting => setting.Use == use))
        {
            string[] names = [setting.IsSecret ? "" : setting.Key, setting.Flag, setting.Variable];
            IEnumerable<string> quoted = names.Where(static name => name.Length > 0).Select(static name => $"`{name}`");
            string standard = setting.Default.Length > 0 ? $" Default: `{setting.Default}`." : "";
            yield return $"- {string.Join(", ", quoted)}: {setting.Description}.{standard}";
        }
    }
}
