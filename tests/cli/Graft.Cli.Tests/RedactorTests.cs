namespace Graft.Cli.Tests;

public sealed class RedactorTests
{
    [Theory]
    [InlineData("pass=hush-hush!", "pass=[redacted]!")]
    [InlineData("hush-hush-more hush-hush", "[redacted] [redacted]")]
    [InlineData("Authorization: Bearer abc.def-123", "Authorization: Bearer [redacted]")]
    [InlineData("{\"password\": \"x\", \"name\": \"ada\"}", "{\"password\": \"[redacted]\", \"name\": \"ada\"}")]
    [InlineData("http://ada:love@10.0.0.1:80/x and 10.0.0.1:80", "http://ada:[redacted]@10.0.0.1:80/x and 10.0.0.1:80")]
    [InlineData("a\n-----BEGIN PRIVATE KEY-----\nMIG+/=\n-----END PRIVATE KEY-----\nb", "a\n[redacted]\nb")]
    [InlineData("a\n-----BEGIN EC PRIVATE KEY-----\nMIG", "a\n[redacted]")]
    [InlineData("nothing of it", "nothing of it")]
    public void Credentials_are_redacted(string text, string expected) =>
        Assert.Equal(expected, new Redactor(["hush-hush", "hush-hush-more\n", "of", ""]).Clean(text));

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("GRAFT_SECRET_FILE", null)]
    [InlineData("GRAFT_ARCHIVE_KEY", null)]
    [InlineData("UNUSED", "--token-file")]
    public void Secrets_from_variables_and_files_are_redacted(string variable, string? flag)
    {
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, "# comment\nfrom-a-file\n");
            var graft = new TestTerminal { Variables = { ["GRAFT_PASSWORD"] = "from-a-variable", [variable] = file } };
            Invocation run = GraftProgram.Read(flag is null ? ["status"] : ["status", flag, file], graft.Terminal);

            Assert.Equal("[redacted] [redacted]", Redactor.Of(run, run.Settings).Clean("from-a-variable from-a-file"));
        }
        finally
        {
            File.Delete(file);
        }
    }
}
