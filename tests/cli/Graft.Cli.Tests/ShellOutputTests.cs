using System.Text;

namespace Graft.Cli.Tests;

/// <summary>Commands that the SQL shell passes to the system's shell.</summary>
public sealed class ShellOutputTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-shell-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public void A_command_keeps_its_quotes()
    {
        string file = Path.Join(_directory.FullName, "two words.txt");

        Assert.Equal(0, ShellOutput.Run($"echo text > \"{file}\""));

        Assert.Equal("text", File.ReadAllText(file).Trim());
    }

    // Only on Windows is the default not UTF-8, so the bytes that a command receives would prove nothing elsewhere.
    [Fact]
    public void Text_is_piped_as_UTF8_without_a_byte_order_mark_on_every_platform()
    {
        Encoding? encoding = ShellOutput.StartInfoFor("sort", takesInput: true).StandardInputEncoding;

        Assert.NotNull(encoding);
        Assert.Empty(encoding.GetPreamble());
        Assert.Equal("Zürich 東京"u8.ToArray(), encoding.GetBytes("Zürich 東京"));
    }
}
