namespace Graft.Run.Files;

/// <summary>Follows the published entries through the calls of a <see cref="NameJournal"/>. Not thread-safe.</summary>
/// <remarks>
/// An entry that an outside process deletes keeps its name here, and follows later renames as it would in the trash.
/// An outside deletion therefore needs no event, and a name can have both a file and a directory. Queries take the
/// <i>origin</i>, which is the path that an entry had at the last publication.
/// </remarks>
/// <param name="isStored">Returns whether the tree or its trash has an entry for an origin.</param>
internal sealed class NameHistory(Func<TreePath, bool>? isStored = null)
{
    private readonly Entry _top = new(default(TreePath), isDirectory: true);
    private readonly Dictionary<(TreePath Path, bool IsDirectory), Entry> _byOrigin = [];

    // The directories whose rmdir may have failed, which the supervisor doesn't report.
    private readonly HashSet<Entry> _unconfirmed = [];

    // The fates of the files that are lost if the undecidable pairs of renames were exchanges.
    private readonly Dictionary<TreePath, EntryFate> _lostIfExchanged = [];

    /// <summary>Whether an undecidable pair of renames is an exchange. Otherwise each path keeps its file.</summary>
    internal bool AssumesExchanges { get; init; }

    /// <summary>The entries that the calls have named, and the directories above them.</summary>
    internal IEnumerable<(TreePath Path, bool IsDirectory)> Origins => _byOrigin.Keys;

    /// <summary>Returns the current path of any entry, which follows the nearest directory that has moved.</summary>
    /// <param name="path">The entry.</param>
    /// <param name="locate">Returns the current path of an entry that has itself moved, or else null.</param>
    internal static TreePath Trace(TreePath path, Func<TreePath, TreePath?> locate) =>
        path.IsEmpty ? path : locate(path) ?? Trace(path.Parent, locate).Child(path.Name.Span);

    /// <returns>False if the call concerns only files that aren't stored.</returns>
    internal bool Replay(NameChange call, CallOutcome outcome)
    {
        if (call.IsRedundant)
        {
            return true;
        }

        Entry entry = Resolve(call.Path, call.IsDirectory);
        if (call.Target is not { } target)
        {
            Remove(entry, call, outcome);
        }
        else if (outcome != CallOutcome.NoEffect && !target.IsAtOrBelow(call.Path) && !call.Path.IsAtOrBelow(target))
        {
            Entry other = Resolve(target, call.IsDirectory);
            if (call.MayBeReversal && !AssumesExchanges)
            {
                return true;
            }

            if (call.IsExchange)
            {
                Exchange(entry, other, outcome);
                (entry.IsPartnerUnchanged, other.IsPartnerUnchanged) = (call.IsTargetUnchanged, call.IsUnchanged);
                if (call.IsTargetDirectory != call.IsDirectory)
                {
                    Exchange(Resolve(call.Path, !call.IsDirectory), Resolve(target, !call.IsDirectory), outcome);
                }

                return true;
            }

            bool isOnlyOutside = !entry.IsRenamed || entry.IsRenamedOnlyFromOutside;
            Rename(entry, other, outcome);
            if (call.Remover == Remover.Outside)
            {
                (entry.IsRenamedFromOutside, entry.IsRenamedOnlyFromOutside) = (true, isOnlyOutside);
            }
        }

        return call.IsDirectory || call.IsExchange || entry.IsStored;
    }

    /// <summary>Cancels the unconfirmed removal of each directory that exists, or has been created again.</summary>
    internal void KeepDirectories(Predicate<TreePath> exists)
    {
        foreach (Entry entry in _unconfirmed.Where(each => each.IsInPlace && exists(each.Path)))
        {
            entry.Remover = null;
        }
    }

    /// <summary>Adopts the losses of a history that has <see cref="AssumesExchanges"/>.</summary>
    /// <param name="exchanged">The other history of the same calls.</param>
    /// <param name="lacksFile">Returns whether a path has no file now.</param>
    internal void AddLosses(NameHistory exchanged, Predicate<TreePath> lacksFile)
    {
        foreach (((TreePath origin, bool isDirectory), Entry entry) in exchanged._byOrigin)
        {
            (EntryFate own, EntryFate other) = (Find(origin, isDirectory), exchanged.Find(origin, isDirectory));
            if (isDirectory || other.IsReplaced || other.Remover == Remover.Application || other == own)
            {
                continue;
            }

            if (own.Remover is null && lacksFile(own.Path))
            {
                // The file is lost in both cases, but a later file at its old path may not be its successor.
                bool isInPlace = own.Path == Trace(origin.Parent, Locate).Child(origin.Name.Span);
                _lostIfExchanged[origin] = isInPlace && lacksFile(other.Path) ? other with { Remover = null } : own;
            }
            else if (entry.IsMissing)
            {
                _lostIfExchanged[origin] = other;
            }
            else if (other.Remover == Remover.Hidden || lacksFile(other.Path))
            {
                // A reversed rename also leaves the path vacant, so the loss is ambiguous.
                _lostIfExchanged[origin] = other with { Remover = Remover.Hidden };
            }
        }
    }

    /// <summary>Returns the current path of a directory that was a rename's source or target, or else null.</summary>
    internal TreePath? Locate(TreePath origin) =>
        _byOrigin.GetValueOrDefault((origin, true))?.Latest is { IsRenamed: true } entry ? entry.Path : null;

    /// <summary>Returns whether the application has deleted a file at a current path, other than to save one.</summary>
    internal bool WasDeletedAt(TreePath path) => FindAt(path, isDirectory: false) is { FollowsDeletion: true };

    internal EntryFate Find(TreePath origin, bool isDirectory)
    {
        if (!isDirectory && _lostIfExchanged.TryGetValue(origin, out EntryFate lost))
        {
            return lost;
        }

        if (!_byOrigin.TryGetValue((origin, isDirectory), out Entry? published))
        {
            TreePath above = origin.Parent;
            while (!above.IsEmpty && !_byOrigin.ContainsKey((above, true)))
            {
                above = above.Parent;
            }

            Entry? directory = _byOrigin.GetValueOrDefault((above, true));
            return new EntryFate(Trace(origin.Parent, Locate).Child(origin.Name.Span), FindAbove(directory, false))
            {
                IsInOutsideRename = IsInOutsideRename(directory),
            };
        }

        Entry entry = published.Latest;
        return new EntryFate(entry.Path, FindRemover(entry))
        {
            IsRenamed = entry.IsRenamed,
            IsRenamedOnlyFromOutside = entry.IsRenamedOnlyFromOutside,
            IsConfirmed = entry.IsConfirmed,
            IsUnlinked = published.IsUnlinked,
            Home = published.Home,
            IsReplaced = entry != published,
            IsTargetUnknown = entry.IsTargetUnknown,
            IsInOutsideRename = IsInOutsideRename(entry.Parent),
        };
    }

    private static bool IsInOutsideRename(Entry? directory) =>
        directory?.Latest is { } above && (above.IsRenamedFromOutside || IsInOutsideRename(above.Parent));

    private static Remover? FindRemover(Entry entry) => entry.Remover ?? FindAbove(entry.Parent, entry.IsMissing);

    // The removal of a directory explains no earlier deletion inside it. A hidden one may itself be a coincidence.
    private static Remover? FindAbove(Entry? directory, bool isMissing)
    {
        for (Entry? above = directory?.Latest; above is not null; above = above.Parent?.Latest)
        {
            if (above.IsMovedOut && !isMissing)
            {
                return above.Remover;
            }

            if (above.Remover == Remover.Application)
            {
                return Remover.Hidden;
            }

            isMissing |= above.IsMissing || above.Remover is not null;
        }

        return null;
    }

    private void Remove(Entry entry, NameChange call, CallOutcome outcome)
    {
        if (call.Remover == Remover.Outside)
        {
            entry.IsMissing = true;
        }
        else if (call is { Remover: Remover.Hidden, IsTargetUnknown: true })
        {
            entry.Vacate();
            entry.OnRenamed(outcome);
            entry.IsTargetUnknown = true;
        }
        else if (outcome == CallOutcome.Unknown && call is { IsDirectory: true, IsMove: false })
        {
            entry.Remover = call.Remover;
            _unconfirmed.Add(entry);
        }
        else if (outcome != CallOutcome.NoEffect)
        {
            entry.Vacate().FollowsDeletion = entry.Partner is null || entry.IsMissing;
            (entry.Remover, entry.IsMovedOut) = (call.Remover, call.IsMove);

            if (call.IsHint && entry.Partner is { } partner && partner.Latest != entry)
            {
                // This saves a file. If the tree lacks the new version, only the old one can stand in for it.
                if (
                    (call.IsUnchanged || entry.IsPartnerUnchanged)
                    && partner.Origin is not null
                    && entry.Vacated is { } home
                )
                {
                    partner.Home = home;
                }
                else
                {
                    (entry.Replacement, entry.IsUnlinked) = (partner, true);
                    entry.Home = entry.Home == entry.Vacated ? entry.Home : null;
                }
            }
        }
        else if (!call.IsDirectory)
        {
            // The event may have been ignored or published already. A later rename shows that the call has failed.
            entry.Remover = call.Remover;
        }
    }

    private static void Rename(Entry entry, Entry replaced, CallOutcome outcome)
    {
        entry.Vacate();
        entry.PutAt(replaced.Parent!, replaced.Name);
        entry.OnRenamed(outcome);
        entry.IsStored |= replaced.IsStored;

        // The replacement's contents may never be published. A directory keeps what outside processes deleted from it.
        replaced.Replacement = entry;
    }

    private static void Exchange(Entry one, Entry other, CallOutcome outcome)
    {
        (Entry parent, TreePath name) = (one.Parent!, one.Name);
        (one.Vacated, other.Vacated) = (one.Place, other.Place);
        one.PutAt(other.Parent!, other.Name);
        other.PutAt(parent, name);
        one.OnRenamed(outcome);
        other.OnRenamed(outcome);
        (one.Partner, other.Partner) = one.IsDirectory ? (null, null) : (other, one);
    }

    private Entry? FindAt(TreePath path, bool isDirectory) =>
        path.IsEmpty
            ? _top
            : FindAt(path.Parent, true)?.Children?.GetValueOrDefault((new TreePath(path.Name), isDirectory));

    private Entry Resolve(TreePath path, bool isDirectory)
    {
        if (path.IsEmpty)
        {
            return _top;
        }

        (Entry parent, TreePath name) = (Resolve(path.Parent, isDirectory: true), new TreePath(path.Name));
        if (_unconfirmed.Remove(parent))
        {
            // The rmdir has failed, or the directory was created again.
            parent.Remover = null;
        }

        if (parent.Children?.GetValueOrDefault((name, isDirectory)) is not { } entry)
        {
            entry = new Entry(parent.Origin?.Child(name.Bytes.Span), isDirectory);
            entry.PutAt(parent, name);
            if (entry.Origin is { } origin)
            {
                _byOrigin.Add((origin, isDirectory), entry);
                entry.IsStored = isStored?.Invoke(origin) ?? true;
            }
        }

        return entry;
    }

    // An entry without an origin was created after the last publication, if it exists at all.
    private sealed class Entry(TreePath? origin, bool isDirectory)
    {
        internal TreePath? Origin => origin;

        internal bool IsDirectory => isDirectory;

        internal Dictionary<(TreePath Name, bool IsDirectory), Entry>? Children { get; private set; }

        internal Entry? Parent { get; private set; }

        internal TreePath Name { get; private set; }

        internal TreePath Path => Parent?.Latest.Path.Child(Name.Bytes.Span) ?? default;

        internal bool IsInPlace => Parent!.Children![(Name, isDirectory)] == this;

        /// <summary>The entry that a rename has put in this one's place, and whose fate this one shares.</summary>
        internal Entry? Replacement { get; set; }

        /// <summary>The last of the replacements, or else this entry.</summary>
        internal Entry Latest
        {
            get
            {
                Entry latest = this;
                while (latest.Replacement is { } next)
                {
                    latest = next;
                }

                // Shortens the chain, which is as long as the number of times that a file was replaced.
                for (Entry each = this; each.Replacement is { } next; each = next)
                {
                    each.Replacement = latest;
                }

                return latest;
            }
        }

        /// <summary>The name below the parent's origin, or null if the parent is new.</summary>
        internal TreePath? Place => Parent!.Origin?.Child(Name.Bytes.Span);

        /// <summary>The <see cref="Place"/> before the last exchange.</summary>
        internal TreePath? Vacated { get; set; }

        /// <inheritdoc cref="EntryFate.Home"/>
        internal TreePath? Home { get; set; }

        /// <summary>The file that has got this one's name, if the last rename was an exchange.</summary>
        internal Entry? Partner { get; set; }

        /// <summary>Whether the hint of that exchange shows that the tree has the partner's contents.</summary>
        internal bool IsPartnerUnchanged { get; set; }

        internal Remover? Remover { get; set; }

        /// <summary>Whether the application has moved the entry out of the roots, with its contents.</summary>
        internal bool IsMovedOut { get; set; }

        /// <summary>Whether an event shows that an outside process has removed the entry.</summary>
        internal bool IsMissing { get; set; }

        /// <summary>Whether the fate of some stored entry depends on this one.</summary>
        internal bool IsStored { get; set; }

        internal bool IsRenamed { get; private set; }

        internal bool IsRenamedFromOutside { get; set; }

        internal bool IsRenamedOnlyFromOutside { get; set; }

        internal bool IsConfirmed { get; private set; }

        internal bool IsUnlinked { get; set; }

        /// <summary>Whether the application has deleted the previous entry with the current name.</summary>
        internal bool FollowsDeletion { get; set; }

        internal bool IsTargetUnknown { get; set; }

        internal void PutAt(Entry parent, TreePath name)
        {
            (Parent, Name) = (parent, name);
            (parent.Children ??= [])[(name, isDirectory)] = this;
        }

        /// <summary>Leaves the name to a new entry.</summary>
        internal Entry Vacate()
        {
            var next = new Entry(null, isDirectory);
            next.PutAt(Parent!, Name);
            return next;
        }

        internal void OnRenamed(CallOutcome outcome)
        {
            (IsRenamed, IsRenamedOnlyFromOutside, IsMissing, Remover, Partner) = (true, false, false, null, null);
            FollowsDeletion = false;
            IsConfirmed |= outcome == CallOutcome.Succeeded;
        }
    }
}
