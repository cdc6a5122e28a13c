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
}
