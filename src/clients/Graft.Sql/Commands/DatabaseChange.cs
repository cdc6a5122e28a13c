using System.Globalization;

namespace Graft.Sqlite;

/// <summary>A <see cref="SqlCommandKind.Database"/> command. Opening and retiring can be repeated safely.</summary>
internal readonly record struct DatabaseChange(DatabaseChangeKind Kind, string Name = "", long MaxBytes = 0)
{
    /// <exception cref="SqlFormatException">The body is malformed.</exception>
    internal static DatabaseChange Read(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        var change = new DatabaseChange(
            (DatabaseChangeKind)reader.ReadNumber("a change of a database", 1, (long)DatabaseChangeKind.AbandonCopy),
            reader.ReadText("the length of a name"),
            reader.ReadNumber("a size", 0, long.MaxValue)
        );
        reader.ExpectEnd();
        return change;
    }

    /// <summary>Returns whether a command retires its database. Accepts any bytes.</summary>
    internal static bool Retires(ReadOnlySpan<byte> command) =>
        command is [SqlFormat.Version, (byte)SqlCommandKind.Database, (byte)DatabaseChangeKind.Retire, ..];

    /// <summary>Returns the next state. Null stands for a database that isn't open yet.</summary>
    internal DatabaseState? ApplyTo(DatabaseState? state) =>
        Kind switch
        {
            DatabaseChangeKind.Open => state ?? new DatabaseState(Name, IsRetired: false, MaxBytes),
            DatabaseChangeKind.OpenForRestore => state
                ?? new DatabaseState(Name, IsRetired: false, MaxBytes) { IsRestoring = true },
            DatabaseChangeKind.EndRestore => state is null ? null : state with { IsRestoring = state.IsCopying },
            DatabaseChangeKind.OpenForCopy => state
                ?? new DatabaseState(Name, IsRetired: false, MaxBytes) { IsRestoring = true, IsCopying = true },
            DatabaseChangeKind.EndCopy => state is { IsCopying: true, IsRetired: false }
                ? new DatabaseState(state.Name, IsRetired: false, MaxBytes)
                : state,
            DatabaseChangeKind.AbandonCopy when state is { IsCopying: false } => state,
            DatabaseChangeKind.Resize => state is null ? null : state with { MaxBytes = MaxBytes },
            _ => state is null ? new DatabaseState(Name, IsRetired: true, 0) : state with { IsRetired = true },
        };

    internal string Describe() =>
        Kind switch
        {
            DatabaseChangeKind.Open => "open the database",
            DatabaseChangeKind.OpenForRestore => "open the database for a restore",
            DatabaseChangeKind.EndRestore => "finish the restore of the database",
            DatabaseChangeKind.OpenForCopy => "begin a copy into the database",
            DatabaseChangeKind.EndCopy => "finish the copy, and open the database",
            DatabaseChangeKind.AbandonCopy => "drop the database if its copy is unfinished",
            DatabaseChangeKind.Resize => string.Create(CultureInfo.InvariantCulture, $"set max-size to {MaxBytes}"),
            _ => "drop the database",
        };

    internal byte[] Encode()
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.Database);
        writer.WriteNumber((long)Kind);
        writer.WriteText(Name);
        writer.WriteNumber(MaxBytes);
        return writer.Written.ToArray();
    }
}
