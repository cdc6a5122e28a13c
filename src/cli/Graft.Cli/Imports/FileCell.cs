namespace Graft.Cli;

/// <summary>A cell that a note or an error refers to.</summary>
/// <param name="Text">The cell as written.</param>
/// <param name="Line">The line number, or zero if there is none.</param>
internal readonly record struct FileCell(string Text, long Line)
{
    private const int ShownMax = 40;

    public override string ToString() =>
        $"'{TextTable.Clean(Text.Length > ShownMax ? $"{Text[..ShownMax]}..." : Text)}'"
        + (Line > 0 ? $" on line {Words.Number(Line)}" : "");
}
