namespace Graft.Cli.Tests;

/// <summary>Tests the widths by which tables are aligned.</summary>
public sealed class CellWidthTests
{
    [Theory]
    [InlineData("graft", 5)]
    [InlineData("Z\u00FCrich", 6)]
    [InlineData("Zu\u0308rich", 6)]
    [InlineData("\u6771\u4EAC", 4)]
    [InlineData("\U0001F680", 2)]
    [InlineData("\u2705", 2)]
    [InlineData("\U0001FA90", 2)]
    [InlineData("a\u200Bb", 2)]
    [InlineData("\u0085", 0)]
    public void Text_is_measured_in_terminal_cells(string text, int width) => Assert.Equal(width, CellWidth.Of(text));

    [Theory]
    [InlineData(2, "a")]
    [InlineData(3, "a\U0001F680")]
    [InlineData(4, "a\U0001F680")]
    public void A_cut_never_splits_a_wide_character(int width, string expected) =>
        Assert.Equal(expected, CellWidth.Cut("a\U0001F680\u2705", width));
}
