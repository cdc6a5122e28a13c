using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The settings that a driver's current request gives to its connection.</summary>
internal sealed class DriverSettings
{
    /// <summary>How long a transaction may be idle. The same as in the ADO.NET provider.</summary>
    internal static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(2);

    internal WriteKey Key { get; set; } = WriteKey.None();

    /// <summary>The longest wait for the write lock in a transaction, or zero for the default.</summary>
    internal TimeSpan LockTimeout { get; set; }

    /// <summary>Applies the settings to a new transaction, which commits with the key of a later request.</summary>
    internal SqlTransactionOptions ApplyTo(SqlTransactionOptions options) =>
        options with
        {
            IdleMax = IdleMax,
            LockTimeout = LockTimeout,
            NumberCommit = () => Key.NextCommit(),
        };
}
