using Graft.Network;

namespace Graft.Sqlite;

/// <summary>A row of <see cref="ReplicatedSettings"/>: describes a setting that a database keeps in its log.</summary>
/// <param name="key">The name that <c>graft configuration set</c> accepts.</param>
/// <param name="syntax">The text form of the values.</param>
internal sealed class ReplicatedSetting(string key, SettingSyntax syntax)
{
    private readonly Fact _fact = new(key);

    internal string Key => key;

    internal SettingSyntax Syntax => syntax;

    /// <summary>The name in the HTTP API.</summary>
    internal string HttpName => key.Replace('-', '_');

    /// <summary>The description in <c>graft help</c> and in the OpenAPI document.</summary>
    internal required string Help { get; init; }

    /// <summary>What a cluster needs to support the setting, for error messages.</summary>
    internal string Requirement { get; init; } = "a SQLite database whose conversion has finished";

    /// <summary>Encodes the command that stores a value.</summary>
    internal required Func<object, byte[]> Encode { get; init; }

    /// <summary>Returns a database's applied value; null if the database doesn't support the setting.</summary>
    internal required Func<SqliteStateMachine, object?> Current { private get; init; }

    /// <summary>Reads the value from its own field of a node's report. If null, the report has a fact.</summary>
    internal Func<NodeVitals, object?>? Reported { private get; init; }

    internal SettingScope Scope { get; init; }

    /// <summary>The value in a new database.</summary>
    internal string Default { get; init; } = SettingSyntax.Off;

    /// <summary>The value that is in effect in a database that doesn't support the setting.</summary>
    internal string IfUnsupported
    {
        get => field ?? Default;
        init;
    }

    /// <summary>Whether a source that lacks the setting is restored with <see cref="IfUnsupported"/>.</summary>
    internal bool IsRestoredIfMissing { get; init; }

    /// <summary>Whether <c>graft configuration</c> omits the setting while it has its default value.</summary>
    internal bool IsHiddenByDefault { get; init; }

    /// <summary>Whether a node must check the value, so that clients use HTTP instead of the command.</summary>
    internal bool IsSetByNode { get; init; }

    /// <summary>Explains the effect of a value, as a clause.</summary>
    internal Func<object, string>? Effect { get; init; }

    /// <summary>The error of a cluster that doesn't meet the <see cref="Requirement"/>.</summary>
    internal string Unsupported => $"{key} can't be set: it requires {Requirement}";

    /// <summary>Whether the setting exists in a named database, or else in the default one.</summary>
    internal bool AppliesTo(bool isNamed) => Scope == SettingScope.Every || isNamed == (Scope == SettingScope.Named);

    /// <summary>Parses a value.</summary>
    /// <param name="text">The value in the syntax of <c>graft configuration set</c>.</param>
    /// <param name="current">The current value, which supplies the parts that the text omits.</param>
    /// <exception cref="FormatException">The text is invalid. The message doesn't name the setting.</exception>
    internal SettingValue Parse(string text, string? current = null) =>
        new(
            this,
            syntax.TryParse(text, current) ?? throw new FormatException($"expected {syntax.Expected}, found '{text}'")
        );

    /// <summary>Returns a database's applied value; null if it doesn't support the setting. Thread-safe.</summary>
    internal SettingValue? Read(SqliteStateMachine? machine) =>
        machine is not null && Current(machine) is { } value ? new(this, value) : null;

    /// <summary>Returns the text of the value in a node's report; null if the database doesn't support it.</summary>
    internal string? Read(NodeVitals? vitals) =>
        Reported is null || vitals is null ? _fact.Text(vitals)
        : Reported(vitals) is { } value ? SettingSyntax.Format(value)
        : null;

    /// <summary>Adds a database's value to a node's report, unless a released field contains it.</summary>
    internal NodeVitals AddTo(NodeVitals vitals, SqliteStateMachine? machine) =>
        Reported is null ? _fact.Set(vitals, Read(machine)?.Text) : vitals;
}
