using Graft.Consensus;
using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

// What the trash keeps, and what a restore brings back.
public sealed partial class DirectorySyncTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private ITreeReader Tree => _log.Machine.Tree;

    [Fact]
    public async Task A_deletion_survives_a_failover_until_a_restore_brings_back_the_contents_and_modes()
    {
        ModelInode directory = AddDirectory("d");
        _files.SetAttributes(directory, directory.Attributes with { Mode = 0x1C8 });
        (ModelInode a, ModelInode b) = (WriteLarge(directory, "a"), WriteLarge(directory, "b"));
        await CommitAsync();
        long sent = _sync.SentBytes;

        await DeleteSlowlyAsync(a, b, directory);
        Assert.Equal(sent, _sync.SentBytes);
        await BeginRunAsync();
        Assert.Empty(ListTree());
        await RestoreAsync(Hour);

        Assert.Equal(["r/d", "r/d/a", "r/d/b"], ListTree());
        Assert.Equal([a.Data, b.Data], [_log.Read("r/d/a")!, _log.Read("r/d/b")!]);
        Assert.True(Tree.TryFind(TreePath.Of("r/d"), out TreeEntry restored) && restored.Attributes.Mode == 0x1C8);
        Assert.Null(Tree.OldestDeletion);
    }

    [Theory]
    [InlineData(0, "")]
    [InlineData(15, "r/2")]
    [InlineData(25, "r/1 r/2")]
    public async Task A_restore_selects_the_deletions_of_a_period(int seconds, string expected)
    {
        ModelInode[] files = [.. Enumerable.Range(0, 3).Select(n => Write(_files.Root, [1], $"{n}"))];
        await CommitAsync();
        await DeleteSlowlyAsync(files);

        await RestoreAsync(TimeSpan.FromSeconds(seconds));

        Assert.Equal(expected, string.Join(' ', ListTree()));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    [InlineData(-10)]
    public async Task A_restore_takes_the_newest_version_and_replaces_nothing(int clockStepSeconds)
    {
        for (byte version = 1; version <= 3; version++)
        {
            ModelInode[] files = [Write(_files.Root, [version], "free"), Write(_files.Root, [version], "taken")];
            await CommitAsync();
            Array.ForEach(files, _files.Delete);
            await CommitAsync();
            _clock.Advance(TimeSpan.FromSeconds(clockStepSeconds));
        }

        Write(_files.Root, [4], "taken");
        await CommitAsync();
        var copy = TrashRestoration.Select(Tree, Hour, _clock.GetUtcNow(), isCopy: true);
        Assert.Equal(
            [
                [3],
                [3],
            ],
            copy.Entries.Skip(1).Select(each => _log.Read(each.Stored.ToString())!)
        );

        TrashRestoration restoration = await RestoreAsync(Hour);

        Assert.Equal(
            [
                [3],
                [4],
            ],
            [_log.Read("r/free")!, _log.Read("r/taken")!]
        );
        Assert.Equal((1, 1), (restoration.Size.Files, restoration.Skipped));
    }

    [Fact]
    public async Task Renamed_and_overwritten_files_are_not_kept()
    {
        (ModelInode saved, ModelInode draft) = (Write(_files.Root, [1], "saved"), Write(_files.Root, [2], "draft"));
        ModelInode rewritten = Write(AddDirectory("d"), [1]);
        await CommitAsync();

        _files.Rename(draft, _files.Root, saved.Name);
        _files.Write(rewritten, [2]);
        _files.Rename(rewritten.Parent!, _files.Root, "e");
        await CommitAsync();

        Assert.Equal(default, Tree.TrashSize);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_new_file_with_the_same_inode_number_does_not_consume_a_deleted_one(bool hasBirthTimes)
    {
        _files.HasBirthTimes = hasBirthTimes;
        ModelInode file = Write(_files.Root, [1]);
        _clock.Advance(TimeSpan.FromSeconds(1));
        _files.Write(file, [1, 1]);
        await CommitAsync();

        _files.Delete(file);
        Assert.Equal(file.Number, Write(_files.Root, [2], "new").Number);
        await CommitAsync();
        await RestoreAsync(Hour);

        Assert.Equal(
            [
                [1, 1],
                [2],
            ],
            [_log.Read("r/file")!, _log.Read("r/new")!]
        );
    }

    [Fact]
    public async Task A_file_is_kept_if_its_new_name_gets_another_inode_with_its_number_during_the_round()
    {
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();
        _clock.Advance(TimeSpan.FromSeconds(1));

        _files.Rename(file, _files.Root, "renamed");
        _supervisor.Settling = () =>
        {
            _supervisor.Settling = null;
            _files.Delete(file);
            Assert.Equal(file.Number, Write(_files.Root, [2], "renamed").Number);
        };
        await CommitAsync();
        await RestoreAsync(Hour);

        Assert.Equal(
            [
                [1],
                [2],
            ],
            [_log.Read("r/file")!, _log.Read("r/renamed")!]
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_renamed_file_is_sent_again_only_without_birth_times(bool hasBirthTimes)
    {
        _files.HasBirthTimes = hasBirthTimes;
        ModelInode directory = AddDirectory("d");
        ModelInode file = WriteLarge(directory, "a");
        await CommitAsync();
        long sent = _sync.SentBytes;

        _files.Rename(directory, _files.Root, "e");
        _files.Listing = _ =>
        {
            _files.Listing = null;
            _files.Rename(file, directory, "b");
        };
        await CommitAsync();

        Assert.Equal(hasBirthTimes ? 0 : file.Data.Length, _sync.SentBytes - sent);
        Assert.Equal(file.Data, _log.Read("r/e/b"));
    }

    [Fact]
    public async Task A_round_ends_although_new_files_have_swapped_the_inode_numbers_of_renamed_ones()
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        await CommitAsync();
        int opens = 0;
        _files.Opening = _ => Assert.InRange(++opens, 1, 100);

        _files.Rename(a, _files.Root, "c");
        _files.Rename(b, _files.Root, "d");
        Array.ForEach([a, b], _files.Delete);
        ModelInode[] files = [.. "bacd".Select(name => Write(_files.Root, [3], $"{name}"))];
        await CommitAsync();

        Assert.Equal((a.Number, b.Number), (files[0].Number, files[1].Number));
        Assert.All(files, file => Assert.Equal([3], _log.Read(file.Path)!));
    }

    [Fact]
    public async Task A_deleted_directory_keeps_the_file_that_was_deleted_from_its_rescued_subdirectory()
    {
        ModelInode outer = AddDirectory("outer");
        ModelInode inner = _files.Add(outer, "inner", LocalKind.Directory);
        ModelInode[] deleted = [Write(inner, [1], "a"), Write(outer, [2], "b"), outer];
        await CommitAsync();

        _files.Rename(inner, _files.Root, "rescued");
        Array.ForEach(deleted, _files.Delete);
        await CommitAsync();
        await RestoreAsync(Hour);

        Assert.Equal(["r/outer", "r/outer/b", "r/outer/inner", "r/outer/inner/a", "r/rescued"], ListTree());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Deletions_that_exceed_a_log_entry_are_all_kept(bool areReplacedByDirectories)
    {
        ModelInode[] files = [.. Enumerable.Range(0, 120).Select(n => Write(_files.Root, [1], $"{n}".PadLeft(250)))];
        await CommitAsync();

        Array.ForEach(files, _files.Delete);
        Array.ForEach(areReplacedByDirectories ? files : files[..1], file => AddDirectory(file.Name));
        await CommitAsync();

        Assert.Equal(files.Length, Tree.TrashSize.Files);
        Assert.Equal(areReplacedByDirectories ? files.Length : 1, ListTree().Length);
    }

    [Fact]
    public async Task Only_a_path_that_is_too_long_for_the_trash_is_lost_and_logged()
    {
        ModelInode top = AddDirectory("a");
        ModelInode deepest = Enumerable
            .Range(0, 16)
            .Aggregate(top, (parent, _) => _files.Add(parent, new string('d', 250), LocalKind.Directory));
        string lost = Write(deepest, [1], new string('f', TreePath.BytesMax - 1 - deepest.Path.Length)).Path;
        string kept = Write(deepest, [2], "kept").Path;
        await CommitAsync();
        _log.CommandBytesMax = 1 << 20;
        await BeginRunAsync();

        Array.ForEach([.. top.Walk().Reverse()], _files.Delete);
        await CommitAsync();
        await RestoreAsync(Hour);

        Assert.Equal([2], _log.Read(kept)!);
        Assert.Null(_log.Read(lost));
        Assert.Contains(lost, Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_deleted_database_is_hidden_in_the_trash_and_returns_as_a_database()
    {
        ModelInode database = await AddDatabaseAsync("app.db");

        await DeleteDatabaseAsync(database);
        Assert.Empty(Tree.ListDatabases());
        Assert.Equal((1, database.Data.Length), (Tree.TrashSize.Databases, Tree.TrashSize.Bytes));
        await RestoreAsync(Hour);

        Assert.Equal([TreePath.Of("r/app.db")], Tree.ListDatabases());
        Assert.Equal(database.Data, _log.Read("r/app.db"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restore_never_brings_back_the_sidecar_of_a_SQLite_file(bool isDirectoryDeleted)
    {
        ModelInode directory = AddDirectory("d");
        Write(directory, Transaction.DrawFirstPage(new SeededRandom(1), 1), "app.db");
        Write(directory, [1], "notes");
        ModelInode[] sidecars = [Write(directory, [1], "app.db-wal"), Write(directory, [1], "notes-journal")];
        await CommitAsync();

        Array.ForEach(isDirectoryDeleted ? [.. directory.Walk().Reverse()] : sidecars, _files.Delete);
        await CommitAsync();
        await RestoreAsync(Hour);

        Assert.Equal(["r/d", "r/d/app.db", "r/d/notes", "r/d/notes-journal"], ListTree());
    }

    [Theory]
    [InlineData(59, true)]
    [InlineData(61, false)]
    public async Task After_a_wipe_the_application_waits_only_if_a_deletion_was_recent(int seconds, bool waits)
    {
        await WipeAsync(TimeSpan.FromSeconds(seconds));

        Assert.Equal((waits, waits), (Tree.IsRestoring, Trash.AwaitsRestore(Tree)));
        Assert.NotNull(_log.Read("r/app.db"));
    }

    [Theory]
    [InlineData(59, true)]
    [InlineData(61, false)]
    public async Task Without_a_trash_the_application_also_waits_after_a_wipe(int seconds, bool waits)
    {
        await BeginRunAsync(_context with { Trash = _context.Trash with { Retention = TimeSpan.Zero } });

        await WipeAsync(TimeSpan.FromSeconds(seconds));
        Assert.Equal((waits, waits), (Tree.IsRestoring, Trash.AwaitsRestore(Tree)));
        await RestoreAsync(TimeSpan.Zero);

        Assert.Equal((false, 0), (Tree.IsRestoring, Tree.TrashSize.Files));
    }

    [Fact]
    public async Task The_application_does_not_wait_after_a_file_is_renamed_over_its_database()
    {
        (ModelInode database, ModelInode file) = (await AddDatabaseAsync("app.db"), Write(_files.Root, [1]));
        await CommitAsync();
        await DeleteSlowlyAsync(file);

        _files.Rename(Write(_files.Root, [2], "other.db"), _files.Root, database.Name);
        await _sync.EndAsync(mayFlush: true, CancellationToken.None);

        Assert.False(Tree.IsRestoring);
        Assert.Equal(database.Data, _log.Read("r/app.db"));
    }

    [Theory]
    [InlineData(120, "r/app.db r/file")]
    [InlineData(0, "r/app.db")]
    public async Task A_restore_ends_the_wait_even_hours_later_on_a_full_cluster(int seconds, string expected)
    {
        await WipeAsync(TimeSpan.Zero);
        _clock.Advance(5 * Hour);
        FillDisk();

        await RestoreAsync(TimeSpan.FromSeconds(seconds));

        Assert.Equal(expected, string.Join(' ', ListTree()));
        Assert.False(Tree.IsRestoring);
    }

    [Fact]
    public async Task The_trash_of_release_0_6_is_restored_once_without_its_ambiguous_entries()
    {
        Write(_files.Root, [2], "taken");
        await CommitAsync();
        TreeBatch batch = _run.NewBatch();
        foreach (string name in (string[])["", "/r", "/r/d", "/=", "/=/0"])
        {
            batch.TryAddDirectory(TreePath.Of($".graft-trash{name}"), default);
        }

        foreach (string name in (string[])["r/d/file", "r/taken", "=/0/1"])
        {
            batch.TryAddPublish(TreePath.Of($".graft-trash/{name}"), default, size: 0, upload: 0, blocks: 0);
        }

        await _run.SendAsync(batch);

        var trash = new Trash(Tree, await _log.BeginRunAsync(), _context.Trash, _clock);
        await trash.RestoreLegacyAsync();
        await trash.RestoreLegacyAsync();

        Assert.Equal(["r/d", "r/d/file", "r/taken"], ListTree());
        Assert.Equal([2], _log.Read("r/taken")!);
        Assert.Equal(default, Tree.TrashSize);
        Assert.Single(_warnings);
    }

    // Deletes one entry every ten seconds.
    private async Task DeleteSlowlyAsync(params ModelInode[] inodes)
    {
        foreach (ModelInode inode in inodes)
        {
            _files.Delete(inode);
            await CommitAsync();
            _clock.Advance(TimeSpan.FromSeconds(10));
        }
    }

    private async Task<ModelInode> AddDatabaseAsync(string name)
    {
        ModelInode file = _files.Add(_files.Root, name, LocalKind.File);
        _sync.Add(FileHint.PromotedEmpty, 0, TreePath.Of(file.Path));
        await CommitAsync();
        file.Data = Transaction.DrawFirstPage(new SeededRandom(1), 1);
        PageCommit commit = _run.Begin(file.Path, 1, Transaction.PageSize, 1);
        Assert.Equal(PageOutcome.Done, await commit.SendAsync((uint[])[1], file.Data, isLast: true));
        return file;
    }

    private Task DeleteDatabaseAsync(ModelInode database)
    {
        _sync.Add(FileHint.Released, 0, TreePath.Of(database.Path));
        _files.Delete(database);
        return CommitAsync();
    }

    // Deletes a file, and after a pause the database, whose inode number a new file then takes.
    private async Task WipeAsync(TimeSpan pause)
    {
        (ModelInode database, ModelInode file) = (await AddDatabaseAsync("app.db"), Write(_files.Root, [1]));
        await CommitAsync();
        _files.Delete(file);
        await CommitAsync();
        _clock.Advance(pause);
        _files.Delete(database);
        Assert.Equal(database.Number, _files.Add(_files.Root, "app.db", LocalKind.File).Number);
        await _sync.EndAsync(mayFlush: true, CancellationToken.None);
    }

    // Restores as another machine would, which knows only the tree.
    private async Task<TrashRestoration> RestoreAsync(TimeSpan age)
    {
        var restoration = TrashRestoration.Select(Tree, age, _clock.GetUtcNow());
        await restoration.ApplyAsync(await _log.BeginRunAsync(), _clock);
        Assert.Equal(Tree.Measure(TreePath.Trash), Tree.TrashSize);
        return restoration;
    }
}
