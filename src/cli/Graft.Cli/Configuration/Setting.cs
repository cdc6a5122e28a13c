namespace Graft.Cli;

/// <summary>A setting that can be specified by a flag, an environment variable or a configuration file.</summary>
/// <param name="Key">The key in a configuration file.</param>
/// <param name="Variable">The environment variable.</param>
/// <param name="Flag">The flag or the equivalent argument, or empty if there is none.</param>
/// <param name="Description">The description, without a trailing period.</param>
internal sealed record Setting(string Key, string Variable, string Flag, string Description)
{
    internal SettingUse Use { get; init; } = SettingUse.Commands;

    internal SettingGroup Group { get; init; }

    /// <summary>The default value, or empty if there is none.</summary>
    internal string Default { get; init; } = "";

    /// <summary>Whether the setting is a Boolean.</summary>
    internal bool IsSwitch { get; init; }

    /// <summary>
    /// Whether the value is a file or directory path. Relative paths are resolved against the working directory.
    /// </summary>
    internal bool IsPath { get; init; }

    /// <summary>Whether the setting is specific to a cluster, and so can be part of a context.</summary>
    internal bool IsOfCluster { get; init; }

    /// <summary>
    /// Whether the value is a secret. Secrets are not allowed in configuration files, which get copied, committed and
    /// shared.
    /// </summary>
    internal bool IsSecret { get; init; }
}

/// <summary>A setting's value and its source.</summary>
/// <param name="Value">The value in environment variable form, in which a Boolean is 1 or 0.</param>
/// <param name="Source">The name of the environment variable, or the file and line.</param>
internal readonly record struct FoundSetting(string Value, string Source);

/// <summary>
/// Groups of related settings. The first source that has any setting of a group supplies the whole group.
/// </summary>
internal enum SettingGroup
{
    /// <summary>Not part of a group.</summary>
    Single,

    /// <summary>
    /// Credentials. A token from one source and a user from another would be two identities, and the wrong one might be
    /// sent.
    /// </summary>
    Login,

    /// <summary>A certificate and its key.</summary>
    Certificate,
}

/// <summary>The kinds of process that a setting applies to.</summary>
[Flags]
internal enum SettingUse
{
    None = 0,

    /// <summary>Commands that connect to a cluster.</summary>
    Commands = 1,

    /// <summary>Nodes, at startup.</summary>
    Nodes = 2,
}
