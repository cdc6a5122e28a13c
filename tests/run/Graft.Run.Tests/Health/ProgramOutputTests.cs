using System.Text;

namespace Graft.Run.Tests;

public sealed class ProgramOutputTests
{
    [Theory]
    [InlineData("one\ntwo\n", "one\ntwo\n")]
    [InlineData("one\ntwo\nthree\nfour\n", "three\nfour\n")]
    [InlineData("a single long line\n", "e long line\n")]
    public async Task All_output_is_copied_and_the_latest_lines_are_retained(string written, string retained)
    {
        var output = new ProgramOutput(capacity: 12);
        using var from = new MemoryStream(Encoding.UTF8.GetBytes(written));
        using var to = new MemoryStream();

        await output.CopyAsync(from, to);

        Assert.Equal((written, retained), (Encoding.UTF8.GetString(to.ToArray()), output.Read()));
    }
}
