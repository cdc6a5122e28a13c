using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The database that a command acts on.</summary>
/// <param name="Text">The name as the user specified it, or null.</param>
/// <param name="Id">The database's group, if it was selected by ID.</param>
internal sealed record DatabaseChoice(string? Text, GroupId? Id = null)
{
    internal static readonly DatabaseChoice None = new(Text: null);

    // All other commands ignore a configured database. A membership change, for example, must cover all of them.
    private static readonly string[] Verbs =
    [
        "archive",
        "backup",
        "bench",
        "cancel",
        "changes",
        "command",
        "configuration",
        "dashboard",
        "dump",
        "import",
        "leader",
        "log",
        "ping",
        "query",
        "restore",
        "snapshot",
        "sql",
        "token",
        "user",
        "webhook",
    ];

    /// <summary>The name, or null for the default database and for a selection by ID.</summary>
    internal string? Name => GroupNames.IsDefault(Text) ? null : Text;

    /// <summary>The name to send. It isn't checked earlier, because under <c>graft run</c> it may be a path.</summary>
    /// <exception cref="FailureException">The name is malformed.</exception>
    internal string? CheckedName =>
        Name is null || GroupNames.IsValid(Name)
            ? Name
            : throw Failure.Usage($"invalid database name '{Name}': expected {GroupNames.Syntax}");

    /// <summary>The suffix that makes a suggested command select the same name, or empty.</summary>
    internal string Suffix => Text is null ? "" : $" --database {ShellWord.Of(Text)}";

    /// <summary>Returns the choice for a command.</summary>
    /// <exception cref="FailureException">The name is empty or ambiguous, or the flag doesn't apply.</exception>
    internal static DatabaseChoice Of(ParseResult typed, string? flag, FoundSetting? configured, string? variable)
    {
        CommandResult command = typed.CommandResult;
        while (command.Parent is CommandResult { Parent: not null } parent)
        {
            command = parent;
        }

        // An empty value is usually an unset shell variable, which must not select the default database.
        string verb = command.Command.Name;
        bool describesDatabase = verb is "doctor" or "status";
        if (flag is "")
        {
            throw Failure.Usage("--database: expected a name, found an empty value");
        }

        if (flag is null && (describesDatabase || AppliesTo(verb)))
        {
            ThrowIfEmpty(configured, variable);
        }

        return AppliesTo(verb) ? new DatabaseChoice(flag ?? CheckVariable(configured?.Value, variable))
            : flag is null || describesDatabase || verb is "config" ? None
            : throw Failure.Usage($"--database doesn't apply to graft {verb}", $"graft help {verb}");
    }

    private static void ThrowIfEmpty(FoundSetting? configured, string? variable)
    {
        if (variable is "")
        {
            throw Failure.Usage("GRAFT_DATABASE: expected a name, found an empty value; set or unset it");
        }

        if (configured is { Value: "" } empty)
        {
            throw Failure.Usage($"{empty.Source}: database: expected a name, found an empty value; set or remove it");
        }
    }

    // The flag --context hides the variables of another cluster, but the user may have meant this one to apply.
    private static string? CheckVariable(string? configured, string? variable) =>
        configured is null && !GroupNames.IsDefault(variable)
            ? throw Failure.Usage("GRAFT_DATABASE doesn't apply with --context; use --database, or unset the variable")
            : configured;

    /// <summary>Returns whether a top-level command acts on one database.</summary>
    internal static bool AppliesTo(string verb) => Verbs.Contains(verb, StringComparer.Ordinal);

    /// <summary>Rejects a name in a command that reads a data directory, whose files have only group IDs.</summary>
    internal void ThrowIfNamed()
    {
        if (Name is not null)
        {
            throw Failure.Usage(
                $"can't select database '{Name}' in a data directory, which identifies databases only by ID",
                "graft help databases"
            );
        }
    }

    /// <summary>Adds the selection to the options of a handshake.</summary>
    internal CallConnectionOptions Apply(CallConnectionOptions options) =>
        options with
        {
            GroupName = CheckedName,
            Group = Id,
        };

    /// <summary>Adds the selection to a URL.</summary>
    internal string Apply(string path)
    {
        char separator = path.Contains('?', StringComparison.Ordinal) ? '&' : '?';
        return Id is { } id ? string.Create(CultureInfo.InvariantCulture, $"{path}{separator}database_id={id.Value}")
            : CheckedName is { } name ? $"{path}{separator}database={name}"
            : path;
    }

    /// <summary>Adds the selection to suggested commands, which would otherwise act on another database.</summary>
    internal Failure Apply(Failure failure) =>
        failure with
        {
            Hints =
            [
                .. failure.Hints.Select(hint =>
                    hint.Split(' ') is ["graft", var verb, .. var rest]
                    && AppliesTo(verb)
                    && !Array.Exists(rest, static word => word is "--database" or "--database-id" or "--all")
                        ? hint.Insert($"graft {verb}".Length, Suffix)
                        : hint
                ),
            ],
        };
}
