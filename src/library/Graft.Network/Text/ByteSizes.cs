using System.Globalization;

namespace Graft;

/// <summary>Sizes in settings, such as <c>1GiB</c>.</summary>
internal static class ByteSizes
{
    private static readonly (string Unit, long Bytes)[] Sizes =
    [
        ("TiB", 1L << 40),
        ("GiB", 1L << 30),
        ("MiB", 1L << 20),
        ("KiB", 1L << 10),
        ("TB", 1_000_000_000_000),
        ("GB", 1_000_000_000),
        ("MB", 1_000_000),
        ("KB", 1_000),
        ("B", 1),
    ];

    /// <summary>Formats a size exactly, in the largest unit that divides it.</summary>
    internal static string Format(long bytes)
    {
        (string Unit, long Bytes) size = Sizes.Where(each => bytes % each.Bytes == 0).MaxBy(static each => each.Bytes);
        return string.Create(CultureInfo.InvariantCulture, $"{bytes / size.Bytes}{size.Unit}");
    }

    /// <summary>Returns null unless the text is a number followed by a unit.</summary>
    internal static long? Parse(string text) =>
        Array.Find(Sizes, each => text.EndsWith(each.Unit, StringComparison.OrdinalIgnoreCase))
            is { Unit: not null } size
        && double.TryParse(
            text.AsSpan(0, text.Length - size.Unit.Length),
            NumberStyles.AllowDecimalPoint,
            CultureInfo.InvariantCulture,
            out double count
        )
            ? long.CreateSaturating(count * size.Bytes)
            : null;
}
