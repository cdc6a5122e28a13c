namespace Graft.Sqlite;

/// <summary>The databases that have a <see cref="ReplicatedSetting"/>.</summary>
internal enum SettingScope
{
    /// <summary>Each database has its own value.</summary>
    Every,

    /// <summary>Only named databases. The creation supplies the first value, so a restore needn't set it.</summary>
    Named,

    /// <summary>Only the default database. The setting concerns the cluster's named databases.</summary>
    Cluster,
}
