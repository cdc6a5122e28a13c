namespace Graft.Cli.Tests;

public sealed class ExceptionTextTests
{
    [Fact]
    public void The_names_of_parameters_are_left_out_wherever_they_stand()
    {
        ArgumentException outer = WrongFile("f", WrongSecret("abc"));

        Assert.EndsWith("(Parameter 'secret') (Parameter 'path')", outer.Message, StringComparison.Ordinal);
        Assert.Equal("The file f can't be used: abc is too short", ExceptionText.Of(outer));
        Assert.Equal("a (Parameter 'b')", ExceptionText.Of(new IOException("a (Parameter 'b').")));

        static ArgumentException WrongSecret(string secret) => new($"{secret} is too short.", nameof(secret));
        static ArgumentException WrongFile(string path, Exception why) =>
            new($"The file {path} can't be used: {why.Message}", nameof(path), why);
    }

    /// <summary>.NET rejects this name when it encodes it for DNS.</summary>
    [Fact]
    public async Task An_invalid_certificate_name_is_rejected_without_a_parameter_name()
    {
        TestAuthority.RequireKeyGeneration();
        string directory = Directory.CreateTempSubdirectory("graft-init-").FullName;
        try
        {
            TestTerminal graft = new();

            Assert.NotEqual(0, await graft.RunAsync("init", directory, "--cert", $"{new string('a', 64)}.example"));

            Assert.Contains("can't create a certificate for", graft.Talk, StringComparison.Ordinal);
            Assert.DoesNotContain("(Parameter", graft.Talk, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
