using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

// Stored copies that an outside deletion needs, although the application seems to have superseded them.
public sealed partial class DirectorySyncTests
{
    public static MatrixTheoryData<string, bool> LaterReuses =>
        new(["created", "deleted", "wiped", "renamed"], [false, true]);

    [Theory]
    [MemberData(nameof(LaterReuses))]
    public async Task A_renamed_file_returns_although_its_name_is_reused_after_the_publication(
        string reuse,
        bool isOutsideRename
    )
    {
        ModelInode file = Write(_files.Root, [1], "a");
        await CommitAsync();
        SendHint(FileHint.Removing, isOutsideRename ? [] : ["r/a"]);
        SendHint(FileHint.RenamingFileTo, isOutsideRename ? [] : ["r/b"]);
        _files.Rename(file, _files.Root, "b");
        _files.Delete(file);
        await CommitAsync();

        ModelInode next = Write(_files.Root, [2], "a");
        await (reuse is "wiped" ? CommitAsync() : Task.CompletedTask);
        Action<ModelInode>? change = reuse switch
        {
            "deleted" => Delete,
            "wiped" => _files.Delete,
            "renamed" => inode => RenameAsApplication(inode, "c"),
            _ => null,
        };
        change?.Invoke(next);
        await CommitAsync();

        Assert.Equal(reuse is "deleted" ? [1] : [1, 2], await RestoreContentsAsync());
        Assert.Equal([1], _log.Read("r/a.restored")!);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(120)]
    public async Task A_wipe_restores_a_file_that_an_outside_process_rotated_and_deleted(int otherDeletions)
    {
        ModelInode file = Write(_files.Root, [1], "a");
        ModelInode[] others =
        [
            .. Enumerable.Range(0, otherDeletions).Select(n => Write(_files.Root, [], $"{n}".PadLeft(250))),
        ];
        await CommitAsync();

        _files.Rename(file, _files.Root, "b");
        Write(_files.Root, [2], "a");
        Array.ForEach([file, .. others], _files.Delete);
        await CommitAsync();

        Assert.Equal([2], ListFailoverContents());
        Assert.Equal("r/a=2 r/a.restored=1", await UndoWipeAsync());
    }

    [Theory]
    [InlineData(false, "r/a=2 r/a.restored=1")]
    [InlineData(true, "r/a.restored=1")]
    public async Task A_file_returns_although_its_rename_had_no_event_and_its_name_is_reused(
        bool isDeleted,
        string expected
    )
    {
        ModelInode file = Write(_files.Root, [1], "a");
        await CommitAsync();
        _files.Report(FileEventKind.Overflow, "");

        RenameAsApplication(file, "b");
        _files.Delete(file);
        ModelInode next = Write(_files.Root, [2], "a");
        Array.ForEach<ModelInode>(isDeleted ? [next] : [], Delete);
        await CommitAsync();

        Assert.Equal(file.Number, next.Number);
        Assert.Equal(isDeleted ? [1] : [1, 2], ListFailoverContents());
        Assert.Equal(expected, await UndoWipeAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_file_whose_rename_failed_because_it_was_gone_returns(bool isPublished)
    {
        (ModelInode file, _) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        await CommitAsync();
        _files.Delete(file);
        await (isPublished ? CommitAsync() : Task.CompletedTask);
        _files.Report(FileEventKind.Overflow, "");

        FailToRename("r/a", "r/b");
        await CommitAsync();

        Assert.Equal([1, 2], ListFailoverContents());
        Assert.Equal("r/a=1 r/b=2", await UndoWipeAsync());
    }

    [Theory]
    [InlineData("a", "r/b=2")]
    [InlineData("b", "r/a=1")]
    public async Task Only_the_applications_deletion_stays_after_a_failed_rename_without_events(
        string deleted,
        string expected
    )
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        await CommitAsync();
        _files.Report(FileEventKind.Overflow, "");

        FailToRename("r/a", "r/b");
        Delete(deleted is "a" ? a : b);
        _files.Delete(deleted is "a" ? b : a);
        await CommitAsync();

        Assert.Single(ListFailoverContents());
        Assert.Equal(expected, await UndoWipeAsync());
    }

    [Theory]
    [InlineData("r/a", false)]
    [InlineData("r/a", true)]
    [InlineData("r/b", false)]
    [InlineData("r/b", true)]
    public async Task A_file_whose_exchange_was_not_announced_returns(string deleted, bool isHidden)
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        await CommitAsync();

        DuringHidden(isHidden ? HiddenCalls.Rename : HiddenCalls.None, () => _files.Exchange(a, b)());
        _files.Delete(_files.Find(deleted)!);
        await CommitAsync();

        Assert.Equal([1, 2], await RestoreContentsAsync());
    }

    [Theory]
    [InlineData("r/a")]
    [InlineData("r/b")]
    public async Task A_wipe_restores_an_exchanged_file_whose_deletion_had_no_event(string deleted)
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        await CommitAsync();

        _files.Exchange(a, b)();
        _files.Report(FileEventKind.Overflow, "");
        _files.Delete(_files.Find(deleted)!);
        await CommitAsync();

        await _sync.Trash.IncludeAmbiguousAsync();
        Assert.Equal([1, 2], (await RestoreContentsAsync()).Distinct());
    }

    // Without the creation's event, the node can't know whether b was vacant, so a wipe restores both stored files.
    [Theory]
    [InlineData(false, false, "")]
    [InlineData(false, true, "r/a=1 r/b=2")]
    [InlineData(true, false, "r/b=1")]
    [InlineData(true, true, "r/a=1 r/b=2")]
    public async Task An_exchange_and_a_reversed_rename_do_not_mix_up_two_deletions(
        bool isExchange,
        bool overflows,
        string expected
    )
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        await CommitAsync();

        Action swap = isExchange ? () => _files.Exchange(a, b)() : () => RenameAndReverse(a, "b");
        swap();
        if (overflows)
        {
            _files.Report(FileEventKind.Overflow, "");
        }

        _files.Delete(isExchange ? a : Write(_files.Root, [3], "b"));
        Delete(_files.Find("r/a")!);
        await CommitAsync();

        Assert.Equal(
            overflows ? [2]
                : isExchange ? [1]
                : [],
            ListFailoverContents()
        );
        Assert.Equal(expected, await UndoWipeAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_exchanged_file_returns_although_a_rename_has_covered_its_old_name(bool isSourcePublished)
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        ModelInode? source = isSourcePublished ? Write(_files.Root, [3], "c") : null;
        await CommitAsync();

        _files.Exchange(a, b)();
        RenameAsApplication(source ?? Write(_files.Root, [3], "c"), "b");
        _files.Delete(b);
        await CommitAsync();

        Assert.Equal([1, 2, 3], await RestoreContentsAsync());
        Assert.Equal([2], _log.Read("r/b.restored")!);
    }

    [Theory]
    [InlineData("r/a")]
    [InlineData("r/c")]
    public async Task A_file_returns_after_two_undecidable_exchanges_at_one_name(string deleted)
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        ModelInode c = Write(_files.Root, [3], "c");
        await CommitAsync();

        _files.Exchange(a, b)();
        _files.Exchange(c, a)();
        RenameAsApplication(Write(_files.Root, [4], "d"), "b");
        byte lost = _files.Find(deleted)!.Data[0];
        _files.Delete(_files.Find(deleted)!);
        await CommitAsync();

        Assert.Contains(lost, await RestoreContentsAsync());
    }

    [Fact]
    public async Task A_file_returns_although_the_application_deleted_another_at_its_temporary_name()
    {
        ModelInode file = Write(_files.Root, [1], "a");
        await CommitAsync();

        RenameAndReverse(file, "b");
        Delete(Write(_files.Root, [2], "b"));
        _files.Delete(file);
        await CommitAsync();

        Assert.Equal([1], await RestoreContentsAsync());
    }

    [Theory]
    [InlineData("rotation", "r/a=3 r/a.restored=1 r/b=2")]
    [InlineData("inode reuse", "r/a=3 r/a.restored=1 r/b=2")]
    [InlineData("link", "r/a=3 r/a.restored=1 r/b=2")]
    [InlineData("exchange", "r/a=2 r/a.restored=1 r/b=2")]
    [InlineData("write", "r/a=3 r/b=2")]
    public async Task A_wipe_restores_a_file_whose_path_got_another_inode_without_any_event(
        string change,
        string expected
    )
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        await CommitAsync();
        _clock.Advance(TimeSpan.FromSeconds(1));
        _files.QueueLimit = 0;

        if (change is "write")
        {
            _files.Write(a, [3]);
        }
        else
        {
            Action leave = change is "exchange" ? _files.Exchange(a, b) : () => _files.Rename(a, _files.Root, "c");
            leave();
            Array.ForEach<ModelInode>(change is "inode reuse" ? [a] : [], _files.Delete);
            if (change is not "exchange")
            {
                _files.Add(_files.Root, "a", change is "link" ? LocalKind.Link : LocalKind.File).Data = [3];
            }

            Array.ForEach<ModelInode>(a.IsDeleted ? [] : [a], _files.Delete);
        }

        _files.QueueLimit = int.MaxValue;
        await CommitAsync();

        Assert.DoesNotContain((byte)1, ListFailoverContents());
        Assert.Equal(expected, await UndoWipeAsync());
    }

    [Theory]
    [InlineData(false, "r/a.restored=1")]
    [InlineData(true, "r/a.restored=1 r/b=2")]
    public async Task An_ambiguous_copy_does_not_return_under_a_name_that_the_application_has_vacated(
        bool isRenamed,
        string expected
    )
    {
        ModelInode old = Write(_files.Root, [1], "a");
        await CommitAsync();
        ModelInode next = ReplaceWithoutEvents(old, [2]);
        await CommitAsync();

        (isRenamed ? file => RenameAsApplication(file, "b") : (Action<ModelInode>)Delete)(next);
        await CommitAsync();

        Assert.DoesNotContain((byte)1, ListFailoverContents());
        Assert.Equal(expected, await UndoWipeAsync());
    }

    [Fact]
    public async Task A_full_cluster_gets_only_the_changed_blocks_of_a_file_that_was_replaced_without_events()
    {
        ModelInode old = WriteLarge(_files.Root, "a");
        await CommitAsync();
        ModelInode next = ReplaceWithoutEvents(old, [.. old.Data, 1]);
        FillDisk();
        Assert.NotNull(await TryCommitAsync());
        (_log.Applying, long sent) = (null, _sync.SentBytes);

        await CommitAsync();

        Assert.Equal(next.Data, _log.Read("r/a"));
        Assert.InRange(_sync.SentBytes - sent, 0, next.Data.Length / 4);
    }

    [Fact]
    public async Task A_wipe_that_starts_during_the_round_after_a_refusal_restores_a_file_that_was_replaced()
    {
        (ModelInode old, ModelInode other) = (Write(_files.Root, [1], "a"), Write(_files.Root, [3], "b"));
        await CommitAsync();
        ReplaceWithoutEvents(old, [2]);
        FillDisk();
        Assert.NotNull(await TryCommitAsync());
        _log.Applying = null;

        _files.Opening = _ => Array.ForEach<ModelInode>(other.IsDeleted ? [] : [other], _files.Delete);
        await CommitAsync();

        Assert.Equal("r/a=2 r/a.restored=1 r/b=3", await UndoWipeAsync());
    }

    [Fact]
    public async Task A_wipe_restores_a_file_whose_inode_number_was_reused_without_events_between_two_passes()
    {
        ModelInode old = Write(_files.Root, [1], "a");
        await CommitAsync();
        _files.Write(old, [1]);
        ModelInode unreadable = Write(_files.Root, [], "secret");
        _files.Opening = static path => _ = path == "r/secret" ? throw new IOException("Denied.") : 0;
        Assert.NotNull(await TryCommitAsync());
        _clock.Advance(TimeSpan.FromSeconds(1));

        _files.QueueLimit = 0;
        _files.Rename(old, _files.Root, "b");
        _files.Delete(old);
        Assert.Equal(old.Number, Write(_files.Root, [2], "a").Number);
        _files.QueueLimit = int.MaxValue;
        Delete(unreadable);
        await CommitAsync();

        Assert.Equal("r/a=2 r/a.restored=1", await UndoWipeAsync());
    }

    [Fact]
    public async Task Files_that_were_replaced_without_events_are_sent_once_even_if_their_copies_exceed_a_log_entry()
    {
        ModelInode[] files = [.. Enumerable.Range(0, 120).Select(n => Write(_files.Root, [], $"{n}".PadLeft(240)))];
        await CommitAsync();
        ModelInode large = WriteLarge(_files.Root, "large");
        long sent = _sync.SentBytes;

        Array.ForEach(files, file => ReplaceWithoutEvents(file, []));
        await CommitAsync();

        Assert.Equal(large.Data.Length, _sync.SentBytes - sent);
    }

    [Fact]
    public async Task A_write_without_events_does_not_look_like_another_file_after_the_clock_was_set_back()
    {
        _clock.Advance(TimeSpan.FromHours(1));
        ModelInode file = Write(_files.Root, [0], "a");
        _clock.Advance(TimeSpan.FromHours(-1));
        _files.Write(file, [1]);
        await CommitAsync();

        _files.Write(file, [2]);
        _files.Report(FileEventKind.Overflow, "");
        await CommitAsync();

        Assert.Equal("r/a=2", await UndoWipeAsync());
    }

    [Theory]
    [InlineData(true, "r/a=1")]
    [InlineData(false, "")]
    public async Task The_inode_shows_which_of_two_deletions_a_late_hint_announces(bool isFirst, string expected)
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        await CommitAsync();

        _files.Delete(b);
        _files.Rename(a, _files.Root, "b");
        _files.Delete(a);
        _sync.Add(FileHint.Removing, (int)(isFirst ? b : a).Number, TreePath.Of("r/b"));
        await CommitAsync();

        Assert.Equal(isFirst ? [1] : [], ListFailoverContents());
        Assert.Equal(expected, await UndoWipeAsync());
    }

    [Fact]
    public async Task A_wipe_does_not_undo_an_announced_deletion_that_had_no_event()
    {
        ModelInode file = Write(_files.Root, [1], "a");
        await CommitAsync();
        _files.Report(FileEventKind.Overflow, "");

        Delete(file);
        await CommitAsync();

        Assert.Empty(ListFailoverContents());
        Assert.Equal("", await UndoWipeAsync());
    }

    [Theory]
    [InlineData("outside", "r/a=1")]
    [InlineData("application", "")]
    [InlineData("nobody", "r/a=3")]
    public async Task A_file_that_is_saved_by_an_exchange_returns_with_its_stored_contents(
        string remover,
        string expected
    )
    {
        ModelInode file = Write(_files.Root, [1], "a");
        await CommitAsync();

        for (byte version = 2; version <= 3; version++)
        {
            ModelInode next = Write(_files.Root, [version], "temporary");
            SaveByExchange(next, file);
            file = next;
        }

        Array.ForEach<ModelInode>(remover is "outside" ? [file] : [], _files.Delete);
        Array.ForEach<ModelInode>(remover is "application" ? [file] : [], Delete);
        await CommitAsync();

        Assert.Equal(expected.Length > 0 ? 1 : 0, ListFailoverContents().Length);
        Assert.Equal(expected, await UndoWipeAsync());
    }

    // The tree lacks the new version if it was written after its publication, or if events are missing.
    [Theory]
    [InlineData("nothing", "r/d/a=2")]
    [InlineData("next save", "r/d/a=2 r/d/new=3")]
    [InlineData("two more saves", "r/d/a=2 r/d/new=4")]
    [InlineData("later write", "r/d/a=2")]
    [InlineData("later rename", "r/e/a=2")]
    [InlineData("write to the old version", "r/d/a=2")]
    [InlineData("earlier write", "r/d/a=1 r/d/new=2")]
    [InlineData("earlier sync", "r/d/a=1 r/d/new=2")]
    [InlineData("earlier overflow", "r/d/a=1 r/d/new=2")]
    public async Task A_save_by_an_exchange_is_undone_only_if_the_new_version_is_lost(string change, string expected)
    {
        ModelInode directory = AddDirectory("d");
        (ModelInode old, ModelInode next) = (Write(directory, [1], "a"), Write(directory, [2], "new"));
        await CommitAsync();

        On("earlier write", () => _files.Write(next, [2, 2]));
        On("write to the old version", () => _files.Write(old, [5]));
        On("earlier overflow", () => _files.Report(FileEventKind.Overflow, ""));
        On("earlier sync", () => _sync.AddSynced(next.Number));
        SaveByExchange(next, old);
        On("two more saves", () =>
        {
            (old, next) = (next, Write(directory, [3], "new"));
            SaveByExchange(next, old);
            Write(directory, [4], "new");
        });
        On("next save", () => Write(directory, [3], "new"));
        On("later write", () => _files.Write(next, [4]));
        On("later rename", () => RenameAsApplication(directory, "e"));
        _files.Delete(next);
        await CommitAsync();

        Assert.Equal(expected.Count('='), ListFailoverContents().Length);
        Assert.Equal(expected, await UndoWipeAsync());

        void On(string name, Action action) => (change == name ? action : null)?.Invoke();
    }

    [Fact]
    public async Task A_save_from_another_directory_does_not_change_the_mode_of_a_restored_directory()
    {
        ModelInode directory = AddDirectory("private");
        _files.SetAttributes(directory, directory.Attributes with { Mode = 0x1C8 });
        (ModelInode old, ModelInode next) = (Write(directory, [1], "a"), Write(AddDirectory("tmp"), [2], "new"));
        await CommitAsync();

        SaveByExchange(next, old);
        _files.Delete(next);
        await CommitAsync();
        _files.Delete(directory);
        await CommitAsync();

        Assert.Equal("r/private/a=2", await UndoWipeAsync());
        _log.Machine.Tree.TryFind(TreePath.Of("r/private"), out TreeEntry restored);
        Assert.Equal(directory.Attributes.Mode, restored.Attributes.Mode);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_wipe_restores_its_deletions_in_a_directory_that_the_application_removed(bool isPublished)
    {
        ModelInode directory = AddDirectory("d");
        (ModelInode outside, ModelInode own) = (Write(directory, [1], "outside"), Write(directory, [2], "own"));
        await CommitAsync();
        _log.Machine.Tree.TryFind(TreePath.Of("r/d"), out TreeEntry before);

        _files.Delete(outside);
        await (isPublished ? CommitAsync() : Task.CompletedTask);
        Array.ForEach([own, directory], Delete);
        await CommitAsync();

        Assert.Empty(ListFailoverContents());
        Assert.Equal("r/d/outside=1", await UndoWipeAsync());
        _log.Machine.Tree.TryFind(TreePath.Of("r/d"), out TreeEntry after);
        Assert.Equal(before.Attributes.Mode, after.Attributes.Mode);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_lost_entry_returns_although_its_inode_number_is_reused_after_an_outside_rename_of_its_directory(
        bool isDirectory,
        bool hasBirthTimes
    )
    {
        _files.HasBirthTimes = hasBirthTimes;
        ModelInode directory = AddDirectory("d");
        ModelInode lost = Create("a", 1);
        Write(directory, [3], "kept");
        await CommitAsync();
        _clock.Advance(TimeSpan.FromSeconds(1));

        _files.Rename(directory, _files.Root, "e");
        _sync.Poll();
        Array.ForEach([.. lost.Walk().Reverse()], _files.Delete);
        ModelInode next = Create("b", 2);
        await CommitAsync();

        Assert.Equal(lost.Number, next.Number);
        Assert.Equal([1, 2, 3], ListFailoverContents());
        Assert.Equal($"r/e/{(isDirectory ? "a/file=1 r/e/b/file" : "a=1 r/e/b")}=2 r/e/kept=3", await UndoWipeAsync());

        ModelInode Create(string name, byte data) =>
            isDirectory
                ? Write(_files.Add(directory, name, LocalKind.Directory), [data]).Parent!
                : Write(directory, [data], name);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_file_that_is_renamed_after_an_outside_rename_of_its_directory_is_not_sent_again(
        bool hasBirthTimes
    )
    {
        _files.HasBirthTimes = hasBirthTimes;
        ModelInode directory = AddDirectory("d");
        ModelInode file = WriteLarge(directory, "a");
        await CommitAsync();
        _clock.Advance(TimeSpan.FromSeconds(1));
        long sent = _sync.SentBytes;

        _files.Rename(directory, _files.Root, "e");
        _sync.Poll();
        _files.Rename(file, directory, "b");
        await CommitAsync();

        Assert.Equal(sent, _sync.SentBytes);
        Assert.Equal(file.Data, _log.Read("r/e/b"));
    }

    [Fact]
    public async Task More_ambiguous_saves_than_one_log_entry_can_move_never_leave_a_root_without_its_files()
    {
        const int Count = 120;
        ModelInode[] files = [.. Enumerable.Range(0, Count).Select(n => Write(_files.Root, [1], $"{n}".PadLeft(240)))];
        await CommitAsync();
        HashSet<string> failovers = [];
        string[] names = [.. files.Select(static file => file.Name)];
        _log.Applied = () =>
        {
            Assert.All(names, name => Assert.NotNull(_log.Read($"r/{name}")));
            failovers.Add(string.Concat(ListFailoverContents()));
        };

        foreach (ModelInode file in files)
        {
            string name = file.Name;
            _files.Rename(file, _files.Root, "rotated");
            Write(_files.Root, [2], name);
            _files.Delete(file);
        }

        await CommitAsync();
        Write(_files.Root, [], "later");
        await CommitAsync();

        Assert.Equal([new string('1', Count), new string('2', Count)], failovers.Order(StringComparer.Ordinal));
        _log.Applied = null;
        await UndoWipeAsync();
        Assert.All(names, name =>
            Assert.Equal([2, 1], [.. _log.Read($"r/{name}")!, .. _log.Read($"r/{name}.restored")!])
        );
    }

    [Fact]
    public async Task A_wipe_restores_every_kind_of_overwritten_entry_that_one_log_entry_cannot_move()
    {
        ModelInode[] files = [.. Enumerable.Range(0, 120).Select(n => Write(_files.Root, [], $"{n}".PadLeft(240)))];
        ModelInode large = Write(_files.Root, [1, .. new byte[300_000], .. Enumerable.Repeat((byte)5, 70_001)], "a");
        ModelInode link = _files.Add(AddDirectory("d"), "link", LocalKind.Link);
        link.Data = [.. "target"u8];
        await CommitAsync();

        foreach (ModelInode file in files.Append(large))
        {
            string name = file.Name;
            _files.Rename(file, _files.Root, "rotated");
            Write(_files.Root, [2], name);
            _files.Delete(file);
        }

        Array.ForEach([link, link.Parent!], DeleteHidden);
        Write(_files.Root, [3], "d");
        await CommitAsync();
        await UndoWipeAsync();

        Assert.Equal(large.Data, _log.Read("r/a.restored"));
        Assert.Equal(link.Data, _log.Read("r/d.restored/link"));
        Assert.All(files, file => Assert.NotNull(_log.Read($"r/{Array.IndexOf(files, file), 240}.restored")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_failed_rmdir_without_events_does_not_send_a_renamed_file_again(bool renamesDirectory)
    {
        ModelInode directory = AddDirectory("d");
        ModelInode file = WriteLarge(directory, "a");
        await CommitAsync();
        _files.Report(FileEventKind.Overflow, "");
        int entries = 0;
        _log.Applied = () => entries++;

        Array.ForEach<ModelInode>(renamesDirectory ? [] : [file], each => RenameAsApplication(each, "b", directory));
        SendHint(FileHint.Removing, "r/d");
        SendHint(FileHint.RemovingDirectory, "r/d");
        Array.ForEach<ModelInode>(renamesDirectory ? [directory] : [], each => RenameAsApplication(each, "old"));
        await CommitAsync();

        Assert.Equal(1, entries);
        Assert.Equal($"{file.Path}={file.Data[0]}", await UndoWipeAsync());
    }

    [Fact]
    public async Task A_failover_restores_a_file_below_a_directory_whose_rmdir_failed_without_events()
    {
        ModelInode file = Write(AddDirectory("d"), [1]);
        await CommitAsync();
        _files.Report(FileEventKind.Overflow, "");

        _files.Delete(file);
        SendHint(FileHint.Removing, "r/d");
        SendHint(FileHint.RemovingDirectory, "r/d");
        await CommitAsync();

        Assert.Equal([1], await RestoreContentsAsync());
    }

    [Fact]
    public async Task A_directory_that_was_moved_out_without_events_stays_deleted_although_its_successor_is_renamed()
    {
        ModelInode directory = AddDirectory("d");
        Write(directory, [1]);
        await CommitAsync();
        _files.Report(FileEventKind.Overflow, "");

        SendHint(FileHint.Removing, "r/d");
        SendHint(FileHint.RemovingDirectory, "r/d");
        SendHint(FileHint.MovingOut, "r/d");
        _files.Rename(directory, _files.Root, "cache");
        RenameAsApplication(AddDirectory("d"), "old");
        await CommitAsync();

        Assert.Empty(ListFailoverContents());
        Assert.Equal("", await UndoWipeAsync());
    }

    private ModelInode ReplaceWithoutEvents(ModelInode old, byte[] data)
    {
        _clock.Advance(TimeSpan.FromMilliseconds(10));
        _files.QueueLimit = 0;
        ModelInode next = Write(_files.Root, data, "temporary");
        _files.Rename(next, _files.Root, old.Name);
        _files.QueueLimit = int.MaxValue;
        return next;
    }

    private void SaveByExchange(ModelInode next, ModelInode old)
    {
        SendHint(FileHint.Removing, next.Path, old.Path);
        SendHint(FileHint.Exchanging, old.Path);
        _files.Exchange(next, old)();
        Delete(old);
    }

    private void FailToRename(string source, string target)
    {
        SendHint(FileHint.Removing, source);
        SendHint(FileHint.RenamingFileTo, target);
        SendHint(FileHint.RenameFailed, source);
    }

    private void RenameAndReverse(ModelInode file, string temporary)
    {
        string name = file.Name;
        _files.Rename(file, _files.Root, temporary);
        _files.Rename(file, _files.Root, name);
    }

    // Returns the files that aren't empty, with their first bytes.
    private async Task<string> UndoWipeAsync()
    {
        await _sync.Trash.IncludeAmbiguousAsync();
        return string.Join(
            ' ',
            from path in await RestoreTrashAsync()
            let data = _log.Read(path)
            where data is [_, ..]
            select $"{path}={data[0]}"
        );
    }
}
