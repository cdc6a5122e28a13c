using System.IO.Pipes;
using Graft.Network;

namespace Graft.Server.Tests;

/// <summary>Tests secret rotation without a restart.</summary>
public sealed class SecretFileTests : IDisposable
{
    private static readonly string Old = new('o', 40);
    private static readonly string New = new('n', 40);

    private readonly string _path = Path.GetTempFileName();
    private readonly StillClock _time = new();
    private readonly List<string> _told = [];

    public void Dispose() => File.Delete(_path);

    [Fact]
    public void The_first_secret_is_presented_and_all_are_accepted()
    {
        SecretFile file = Open($"\uFEFF{Old}\r\n");
        Assert.Equal(Credential.SecretId(Old), file.Own.Name);
        Assert.Null(file.Find(Credential.SecretId(New)));

        Write($"{Old}\n{New}");
        Assert.Equal(Credential.SecretId(Old), file.Own.Name);
        Assert.NotNull(file.Find(Credential.SecretId(New)));

        Write($"{New}\n{Old}");
        Assert.Equal(Credential.SecretId(New), file.Own.Name);
        Assert.NotNull(file.Find(Credential.SecretId(Old)));

        Write(New);
        Assert.Null(file.Find(Credential.SecretId(Old)));
        Assert.Equal(3, _told.Count);
    }

    [Fact]
    public void A_file_in_UTF_16_is_read_and_one_whose_letters_cannot_be_read_is_refused()
    {
        File.WriteAllText(_path, Old, System.Text.Encoding.Unicode);
        Assert.Equal(Credential.SecretId(Old), new SecretFile(_path, _time).Own.Name);

        File.WriteAllBytes(_path, [.. System.Text.Encoding.ASCII.GetBytes(Old), 0xFC]);
        string message = Assert.Throws<ArgumentException>(() => new SecretFile(_path, _time)).Message;

        Assert.Contains("line 1 is not valid UTF-8; save the file as UTF-8", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\r*\r", "carriage return")]
    [InlineData("\0", "NUL")]
    public void A_file_that_readers_could_disagree_about_is_refused(string end, string cause)
    {
        File.WriteAllText(_path, Old + end);

        string message = Assert.Throws<ArgumentException>(() => new SecretFile(_path, _time)).Message;

        Assert.Contains(cause, message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_short_secret_is_rejected_with_a_user_facing_message()
    {
        string message = Assert.Throws<ArgumentException>(() => Open("short")).Message;

        Assert.Equal(
            $"Can't load the cluster secret from {_path}: a secret must be at least 32 random characters, but "
                + "this one has 5.",
            message
        );
    }

    [Fact]
    public void Anonymous_access_is_allowed_while_the_file_has_a_wildcard()
    {
        SecretFile file = Open($"{Old}\n*");
        Assert.True(file.AllowsAnonymous);
        Assert.False(file.Own.ExpectsProof);

        Write(Old);

        Assert.False(file.AllowsAnonymous);
        Assert.True(file.Own.ExpectsProof);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("half of i")]
    public void An_unreadable_file_is_ignored_and_logged_once(string? content)
    {
        SecretFile file = Open(Old);
        if (content is null)
        {
            File.Delete(_path);
            _time.Advance(TimeSpan.FromSeconds(2));
        }
        else
        {
            Write(content);
        }

        Assert.NotNull(file.Find(Credential.SecretId(Old)));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(Credential.SecretId(Old), file.Own.Name);
        Assert.Single(_told);
    }

    [Fact]
    public void A_world_readable_secret_file_logs_a_warning()
    {
        if (OperatingSystem.IsWindows())
        {
            Assert.Skip("Its files have no such modes.");
            return;
        }

        Open(Old);
        Assert.Empty(_told);

        File.SetUnixFileMode(_path, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        _ = new SecretFile(_path, _time, _told.Add);

        Assert.Contains("chmod 600", Assert.Single(_told), StringComparison.Ordinal);
    }

    [Fact]
    public void A_secret_from_a_pipe_is_not_reported_as_unusable()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Requires /proc.");
        using var pipe = new AnonymousPipeServerStream(PipeDirection.In);
        using (var writer = new AnonymousPipeClientStream(PipeDirection.Out, pipe.ClientSafePipeHandle))
        {
            writer.Write(System.Text.Encoding.ASCII.GetBytes(Old));
        }

        var file = new SecretFile($"/proc/self/fd/{(uint)pipe.SafePipeHandle.DangerousGetHandle()}", _time);

        Assert.Null(file.FindProblem());
        Assert.Equal(Credential.SecretId(Old), file.Own.Name);
    }

    private SecretFile Open(string content)
    {
        File.WriteAllText(_path, content);
        return new SecretFile(_path, _time, _told.Add);
    }

    private void Write(string content)
    {
        File.WriteAllText(_path, content);
        _time.Advance(TimeSpan.FromSeconds(2));
    }
}
