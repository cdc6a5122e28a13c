using System.Buffers.Text;
using System.Globalization;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Everything about a connection except its transaction. A driver holds this state, as the ADO.NET provider does, so
/// the connection can continue on any node and at any time.
/// </summary>
/// <param name="Connection">The counters, pragmas and temporary objects.</param>
/// <param name="Lost">The counters whose values are unknown.</param>
/// <param name="TimeLimit">The value of <c>PRAGMA write_time_limit</c>.</param>
internal sealed record DriverState(ConnectionState Connection, CounterFunctions Lost, TimeSpan TimeLimit)
{
    private const byte Version = 1;

    /// <summary>The state of a new connection.</summary>
    internal static DriverState Initial { get; } = new(ConnectionState.Initial, default, default);

    /// <summary>The state of a new connection that has turned foreign keys off.</summary>
    internal static DriverState WithoutForeignKeys { get; } =
        new(new ConnectionState { Pragmas = PragmaFlags.ForeignKeysOff }, default, default);

    private ConnectionState Lasting => Connection with { Future = default, MayEnd = false, IsUnchanged = false };

    /// <summary>Captures a connection's state. In a transaction, that is the state after a rollback.</summary>
    internal static DriverState Of(ConnectionMemory memory, bool isInTransaction) =>
        new(
            isInTransaction ? memory.State.AfterTransaction(null) : memory.State,
            memory.LostCounters,
            memory.TimeLimit
        );

    /// <summary>Reads the output of <see cref="Encode"/>.</summary>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static DriverState Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new SqlByteReader(bytes);
        reader.ReadNumber("the version of a state", Version, Version);
        long lost = reader.ReadNumber("the lost counters of a state", 0, (int)CounterFunctions.All);
        long seconds = reader.ReadNumber("the time limit of a state", 0, (int)WriteAllowance.TimeMax.TotalSeconds);
        return new DriverState(
            ConnectionState.Decode(reader.Rest) with
            {
                Future = default,
                MayEnd = false,
                IsUnchanged = false,
            },
            (CounterFunctions)lost,
            TimeSpan.FromSeconds(seconds)
        );
    }

    /// <summary>Reads the output of <see cref="Format"/>. Returns null for any other text.</summary>
    internal static DriverState? Parse(string text)
    {
        try
        {
            return
                text.Split('.', 4) is ["1", var lost, var seconds, var connection]
                && ReadNumber(lost, (int)CounterFunctions.All) is { } counters
                && ReadNumber(seconds, (int)WriteAllowance.TimeMax.TotalSeconds) is { } limit
                ? new DriverState(
                    ConnectionState.Decode(Base64Url.DecodeFromChars(connection)),
                    (CounterFunctions)counters,
                    TimeSpan.FromSeconds(limit)
                )
                : null;
        }
        catch (Exception malformed) when (malformed is SqlFormatException or FormatException)
        {
            return null;
        }
    }

    internal byte[] Encode()
    {
        (ConnectionState lasting, int seconds) = (Lasting, (int)TimeLimit.TotalSeconds);
        using var writer = new SqlByteWriter(2 + SqlByteWriter.SizeOf(seconds) + lasting.Size);
        writer.WriteNumber(Version);
        writer.WriteNumber((int)Lost);
        writer.WriteNumber(seconds);
        lasting.Write(writer);
        return writer.TakeArray();
    }

    /// <summary>Returns the text that a JSON response contains, which nodes of release 0.6.0 must accept too.</summary>
    internal string Format() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"1.{Lost:D}.{(int)TimeLimit.TotalSeconds}.{Base64Url.EncodeToString(Lasting.Encode())}"
        );

    internal bool DiffersOnlyInCounters(DriverState other) =>
        (Connection.Temporary, Connection.Pragmas, TimeLimit)
        == (other.Connection.Temporary, other.Connection.Pragmas, other.TimeLimit);

    internal void CopyTo(ConnectionMemory memory) =>
        (memory.State, memory.LostCounters, memory.TimeLimit) = (Connection, Lost, TimeLimit);

    /// <summary>Returns the state after a write or commit whose response was lost, from the stored result.</summary>
    /// <remarks>Under statement replication, a result contains no counters.</remarks>
    internal DriverState After(SqlAnswer stored) =>
        new(
            Connection.After(stored).AfterTransaction(null),
            stored.Connection is null ? CounterFunctions.All : Lost,
            TimeLimit
        );

    private static int? ReadNumber(string text, int max) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int value) && value <= max
            ? value
            : null;
}
