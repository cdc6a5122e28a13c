namespace Graft.Cli;

/// <summary>The position of a row in a JSON file, which is formatted only if an error refers to it.</summary>
/// <param name="Noun">What the number counts: line, element or row.</param>
/// <param name="Number">The one-based number.</param>
internal readonly record struct JsonLocation(string Noun, long Number)
{
    public override string ToString() => $"{Noun} {Words.Number(Number)}";
}
