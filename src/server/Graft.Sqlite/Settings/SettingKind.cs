namespace Graft.Sqlite;

/// <summary>Determines how a <see cref="ReplicatedSetting"/> appears in JSON.</summary>
internal enum SettingKind
{
    Text,
    Switch,
    Duration,
    Size,
    Retention,
}
