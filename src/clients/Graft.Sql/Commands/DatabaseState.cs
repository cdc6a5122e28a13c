using System.Globalization;

namespace Graft.Sqlite;

/// <summary>What a named database stores about itself, once it is open (docs/internals/databases.md).</summary>
/// <param name="Name">The name at its creation.</param>
/// <param name="IsRetired">Whether a drop has begun. This can't be undone.</param>
/// <param name="MaxBytes">The size limit; zero for none.</param>
internal sealed record DatabaseState(string Name, bool IsRetired, long MaxBytes)
{
    /// <summary>The name of the row in <c>_graft_setting</c> that stores the output of <see cref="ToText"/>.</summary>
    internal const string RowName = "database";

    /// <summary>Whether a restore or copy has created the database, and is unfinished. Suspends the limit.</summary>
    /// <remarks>A drop keeps this flag, so that the archived database isn't mistaken for a complete one.</remarks>
    internal bool IsRestoring { get; init; }

    /// <summary>Whether the database is an unfinished copy, which no client may use.</summary>
    internal bool IsCopying { get; init; }

    /// <summary>The error for a request to a retired database.</summary>
    internal string DroppedMessage => $"The database '{Name}' was dropped. Create or restore it, and connect again.";

    /// <summary>Parses the output of <see cref="ToText"/>. Returns null if the row is missing or damaged.</summary>
    internal static DatabaseState? Parse(string? text) =>
        text?.Split(' ', 3) is [var phase, var limit, var name]
        && long.TryParse(limit, NumberStyles.None, CultureInfo.InvariantCulture, out long maxBytes)
            ? new DatabaseState(name, phase is "retired" or "abandoned", maxBytes)
            {
                IsRestoring = phase is "restoring" or "abandoned" or "copying",
                IsCopying = phase is "copying",
            }
            : null;

    internal string ToText()
    {
        string phase =
            IsRetired && IsRestoring ? "abandoned"
            : IsRetired ? "retired"
            : IsCopying ? "copying"
            : IsRestoring ? "restoring"
            : "open";
        return string.Create(CultureInfo.InvariantCulture, $"{phase} {MaxBytes} {Name}");
    }
}
