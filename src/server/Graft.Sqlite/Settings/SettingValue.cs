namespace Graft.Sqlite;

/// <summary>A valid value of a setting.</summary>
/// <param name="Setting">The setting.</param>
/// <param name="Value">The value, of the type that the setting's <see cref="SettingSyntax"/> produces.</param>
internal sealed record SettingValue(ReplicatedSetting Setting, object Value)
{
    /// <summary>The value in the syntax of <c>graft configuration set</c>.</summary>
    internal string Text => SettingSyntax.Format(Value);

    /// <summary>Encodes the command that gives a database this value.</summary>
    internal byte[] EncodeCommand() => Setting.Encode(Value);

    public override string ToString() => $"{Setting.Key}={Text}";
}
