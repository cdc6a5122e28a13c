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

    [Fact]
    public void Secrets_from_variables_and_files_are_redacted()
    {
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, "# comment\nfrom-a-file\n");
            var graft = new TestTerminal
            {
                Variables = { ["GRAFT_PASSWORD"] = "from-a-variable", ["GRAFT_SECRET_FILE"] = file },
            };
            var globals = new Globals();
            var settings = Settings.Of(
                GraftTree.Build(globals, graft.Terminal).Parse(["status"]),
                globals,
                graft.Terminal,
                SettingUse.Commands
            );

            Assert.Equal("[redacted] [redacted]", Redactor.Of(settings).Clean("from-a-variable from-a-file"));
        }
        finally
        {
            File.Delete(file);
        }
    }
}
