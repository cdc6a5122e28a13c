using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Checks that the settings reference matches the settings catalog.</summary>
/// <remarks>
/// Regenerate the page with <c>GRAFT_REWRITE=1 ./test --filter-class '*SettingsPageTests'</c>, then review the diff.
/// </remarks>
public sealed class SettingsPageTests
{
    [Fact]
    public void The_settings_reference_is_up_to_date()
    {
        string page = string.Join(
            "\n",
            [
                "# Settings and environment",
                "",
                "A setting of the `graft` command or of a node comes from its flag, otherwise from a variable, "
                    + "otherwise from a",
                "configuration file, otherwise it's the default. `graft config explain` lists all settings, and "
                    + "where each value",
                "comes from. `graft init` writes a file with all settings of a node, and what each means; "
                    + "so does [the page of",
                "commands](commands.md), at the flag.",
                "",
                "A configuration file is YAML, with lines such as `timeout: 5s`:",
                "",
                "| file | for |",
                "|---|---|",
                "| the one that `--config` or `GRAFT_CONFIG` names | everything. Other files aren't read then; "
                    + "`none` reads no file |",
                "| `~/.config/graft/config.yml` | commands |",
                "| `graft.yml` in the current directory | nodes that you start there |",
                "| `/etc/graft/graft.yml` | everything, if no other file has the setting |",
                "",
                "Paths in a file are relative to the current directory. "
                    + "`graft init DIR` writes whole paths, so that you can use the file",
                "from every directory. An unknown setting is an error.",
                "",
                "Each setting has a key for files, a flag and a variable. "
                    + "The flag is the key with two hyphens, unless the list",
                "names another or explains the setting. In parentheses is the default.",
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
                "An address differs from node to node. These settings should be the same on all nodes: "
                    + "`secret-file`, `fsm`,",
                "`sqlite` and `election-timeout`. With different election timeouts, [a lease "
                    + "read](../explanation/reads.md#what-a-lease-is)",
                "can miss a write. `foreign-keys` and `time-zone` are for a new cluster. "
                    + "In a running one, start all members with the new",
                "value of `foreign-keys`, and change the time zone by `graft configuration set`.",
                "",
                "A file may also have the keys of an earlier implementation in Go: "
                    + "`fsm`, and `timeouts` with `election` in milliseconds. `heartbeat`",
                "has no effect, because a leader always sends ten heartbeats in an election timeout.",
                "",
                "`NO_COLOR=1` turns colours off, and `CLICOLOR_FORCE=1` turns them on in a pipe too.",
                "",
                "## Contexts",
                "",
                "A context is a cluster with its login, saved under a name. "
                    + "`graft config set-context NAME -c HOST:PORT --user ada`",
                "saves one. `graft config use-context NAME` chooses it for all commands, `--context NAME` or "
                    + "`GRAFT_CONTEXT` for one",
                "command.",
                "",
                "If you name another cluster with `-c` or `GRAFT_CLUSTER`, the login of the context isn't used, "
                    + "unless you also say",
                "`--context`. It would be sent to the wrong cluster.",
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
            bool isKnown = !setting.IsSecret && setting.Flag == $"--{setting.Key}";
            string[] names = [setting.IsSecret ? "" : setting.Key, isKnown ? "" : setting.Flag, setting.Variable];
            string standard = setting.Default.Length > 0 ? $" (`{setting.Default}`)" : "";

            // Flags are explained in the command reference.
            string meaning = setting.Flag.Length > 0 ? "" : $": {setting.Description}";
            IEnumerable<string> said = names.Where(static name => name.Length > 0).Select(static name => $"`{name}`");
            yield return $"- {string.Join(", ", said)}{standard}{meaning}";
        }
    }
}
