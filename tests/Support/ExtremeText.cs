using System.Globalization;
using System.Text;

namespace Graft.Testing;

/// <summary>Generates deep, long and malformed input for a parser from a few fragments of its grammar.</summary>
/// <remarks>
/// <c>GRAFT_PARSER_SEEDS=N</c> multiplies the number of seeds by N. In a fragment, <c>§</c> separates the text before
/// the nested part from the text after it, <c>№</c> is the number of the repetition, <c>↑</c> is the next number, and
/// <c>¤</c> is an extreme number.
/// </remarks>
internal sealed class ExtremeText(int seed)
{
    private static readonly string[] Numbers =
    [
        "0",
        "-1",
        "1",
        "32766",
        "2147483647",
        "2147483648",
        "-2147483648",
        "4294967295",
        "4294967296",
        "9223372036854775807",
        "-9223372036854775808",
        "18446744073709551616",
        "1e308",
        "1e999",
        "-0.0",
        "1.000000000e2147483647",
        "0.000000001e-2147483648",
        new('9', 400),
    ];

    private static readonly int[] Limits = [1, 1, 2, 2, 3, 5, 31, 63, 65, 499, 999, 1001, 2001];

    internal Random Random { get; } = new(seed);

    internal static IEnumerable<int> Seeds(int count) =>
        Enumerable.Range(
            1,
            count
                * int.Parse(
                    Environment.GetEnvironmentVariable("GRAFT_PARSER_SEEDS") ?? "1",
                    CultureInfo.InvariantCulture
                )
        );

    /// <summary>Nests <c>inner</c> inside <c>count</c> repetitions of a fragment.</summary>
    internal static string Nest(string fragment, int count, string inner = "")
    {
        string[] sides = fragment.Split('§');
        var text = new StringBuilder();
        for (int i = 0; i < count; i++)
        {
            text.Append(
                sides[0]
                    .Replace("№", i.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal)
                    .Replace("↑", (i + 1).ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal)
            );
        }

        text.Append(inner);
        return (sides.Length > 1 ? text.Append(new StringBuilder().Insert(0, sides[1], count)) : text).ToString();
    }

    internal T Pick<T>(IReadOnlyList<T> choices) => choices[Random.Next(choices.Count)];

    /// <summary>A count that is small, close to a common limit, or anywhere up to a maximum.</summary>
    internal int Count(int max) => Random.Next(4) == 0 ? Random.Next(max + 1) : Math.Min(max, Pick(Limits));

    /// <summary>
    /// Generates an input: one atom inside up to three repeated fragments inside one frame. Some inputs are truncated
    /// or have a fragment inserted.
    /// </summary>
    internal string Draw(string[] frames, string[] fragments, string[] atoms, int countMax)
    {
        string text = Numbered(Pick(atoms));
        for (int layers = Random.Next(4); layers > 0; layers--)
        {
            text = Nest(Numbered(Pick(fragments)), Count(countMax), text);
        }

        text = Nest(Numbered(Pick(frames)), 1, text);
        int at = Random.Next(text.Length + 1);
        return Random.Next(8) switch
        {
            0 => text[..at],
            1 => text.Insert(at, Numbered(Pick(fragments))),
            _ => text,
        };
    }

    internal string Numbered(string text) => text.Replace("¤", Pick(Numbers), StringComparison.Ordinal);
}
