namespace Graft.Bench.Answers;

/// <param name="Kind">The source of the value.</param>
/// <param name="Label">The bar's label.</param>
/// <param name="Value">The bar's length, relative to the others in its group.</param>
/// <param name="Text">The formatted value with its unit.</param>
internal sealed record Bar(BarKind Kind, string Label, double Value, string Text)
{
    internal static Bar Own(double value, string text, string label = "Graft") => new(BarKind.Own, label, value, text);

    internal static Bar Rival(string label, double value, string text) => new(BarKind.Rival, label, value, text);

    internal static Bar Limit(string label, double value, string text) => new(BarKind.Limit, label, value, text);
}
