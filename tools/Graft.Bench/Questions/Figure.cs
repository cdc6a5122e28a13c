using System.Globalization;

namespace Graft.Bench.Answers;

/// <summary>Formats numbers for display.</summary>
internal static class Figure
{
    internal static string Rate(double perSecond) => perSecond.ToString("N0", CultureInfo.InvariantCulture);

    internal static string Milliseconds(double value) => Short(value);

    internal static string Ratio(double value) =>
        value.ToString(value < 10 ? "0.0" : "0", CultureInfo.InvariantCulture) + " ×";

    internal static string Short(double value) =>
        value.ToString(
            value < 1 ? "0.00"
                : value < 10 ? "0.0"
                : "N0",
            CultureInfo.InvariantCulture
        );
}
