namespace Graft.Cli.Tests;

/// <summary>The shell finds the same statements line by line as in the whole text.</summary>
public sealed class PendingSqlTests
{
    private static readonly string[] Pieces =
    [
        .. "a|x| |\n|\n|\n|;|;|'|''|\"|`|[|]|/*|*/|*|/|--|x'|$a(|CREATE TRIGGER t BEGIN |END".Split('|'),
    ];

    [Fact]
    public void Each_statement_is_returned_with_the_line_that_completes_it()
    {
        var random = new Random(1);
        for (int round = 0; round < 3000; round++)
        {
            var pending = new PendingSql();
            string rest = "";
            foreach (string line in string.Concat(random.GetItems(Pieces, 25)).Split('\n'))
            {
                List<string> expected = SqlScript.TakeComplete($"{rest}{line}\n", out rest);

                Assert.Equal(expected, pending.Add(line));

                // Only an open comment hides a statement on the next line.
                rest = SqlScript.IsEmpty(rest) && !SqlScript.IsEmpty($"{rest}a") ? "" : rest;
                Assert.Equal(rest, pending.ToString());
            }
        }
    }

    [Fact]
    public void A_no_break_space_after_a_statement_begins_no_other_statement()
    {
        var pending = new PendingSql();

        Assert.Single(pending.Add("SELECT 1;\u00A0"));

        Assert.True(pending.IsEmpty);
    }

    [Fact]
    public void The_lines_of_a_long_statement_are_not_copied_again_for_each_line()
    {
        const int Lines = 5000;
        var pending = new PendingSql();
        long before = GC.GetAllocatedBytesForCurrentThread();

        pending.Add("INSERT INTO t VALUES('first");
        for (int line = 0; line < Lines; line++)
        {
            pending.Add("a; b'), ('c; d");
        }

        Assert.Single(pending.Add("last');"));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Lines * 1000);
    }
}
