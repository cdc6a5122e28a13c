using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

// Applications that copy a file to a backup, and then rewrite the file in place.
public sealed partial class DirectorySyncTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_rewrite_that_begins_during_a_round_is_sent_after_its_backup(bool isReplicated, bool hasBackup)
    {
        ModelInode file = Save("doc", 1);
        _ = hasBackup ? Save("doc~", 9) : null;
        await (isReplicated ? CommitAsync() : Task.CompletedTask);
        byte[] saved = Save("doc", 2).Data;
        _files.Opening = _ =>
        {
            _files.Opening = null;
            Save("doc~", 2);
            Truncate(file);
        };
        bool wasLost = false;
        _log.Applied = () => wasLost |= _log.Read("r/doc") is [] && _log.Read("r/doc~") is not [2, ..];

        await CommitAsync();

        Assert.False(wasLost);
        Assert.Equal(saved, _log.Read("r/doc~"));
    }

    [Fact]
    public async Task A_file_that_is_rewritten_during_every_pass_does_not_hold_a_commit()
    {
        ModelInode file = Save("doc", 1);
        int rewrites = 0;
        _files.Opening = path =>
        {
            if (path == file.Path && !_supervisor.IsPaused && ++rewrites < 100)
            {
                Save("doc", 2);
                Save("doc~", 2);
                Truncate(file);
            }
        };

        await CommitAsync();

        Assert.InRange(rewrites, 2, 10);
    }

    [Fact]
    public async Task A_commit_waits_for_a_rewritten_file_that_moves_into_a_new_directory()
    {
        await CommitAsync();
        ModelInode file = Save("doc", 1);
        int opens = 0;
        _files.Opening = path =>
        {
            if (path == "r/doc" && ++opens == 1)
            {
                Save("other", 2);
                Open(file);
                _files.Write(file, [.. file.Data, 1]);
            }
            else if (path == "r/doc" && opens == 2)
            {
                _files.Rename(file, AddDirectory("new"), "doc");
            }
        };

        await CommitAsync();

        Assert.Equal(file.Data, _log.Read("r/new/doc"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_rewrite_of_a_replicated_file_is_sent_after_its_backup(bool isDuringRound)
    {
        await CommitAsync();
        ModelInode file = Save("doc", 2);
        Save("doc~", 1);
        await CommitAsync();

        // The file becomes dirty before its backup does.
        _files.SetAttributes(file, file.Attributes);
        _files.Opening = _ =>
        {
            _files.Opening = null;
            Save("doc~", 2);
            Truncate(file);
        };
        if (!isDuringRound)
        {
            _files.Opening("");
        }

        bool wasLost = false;
        _log.Applied = () => wasLost |= _log.Read("r/doc") is [] && _log.Read("r/doc~") is not [2, ..];

        await CommitAsync();

        Assert.False(wasLost);
        Assert.Equal(2, _log.Read("r/doc~")![0]);
    }

    // The contents need more than one log entry.
    private ModelInode Save(string name, byte value)
    {
        ModelInode file = _files.Find($"r/{name}") ?? _files.Add(_files.Root, name, LocalKind.File);
        ModelDescriptor descriptor = file.Descriptors.FirstOrDefault() ?? Open(file);
        _files.Write(file, [.. Enumerable.Repeat(value, 3 * Small)]);
        _files.Close(descriptor, Parent);
        return file;
    }

    private void Truncate(ModelInode file)
    {
        Open(file);
        _files.Write(file, []);
    }
}
