using Graft.Consensus;

namespace Graft.Coordination.Tests;

/// <summary>Tests the lock state machine, command by command.</summary>
public sealed class LockPartTests
{
    private readonly LockLog _log = new();

    [Fact]
    public void Locks_are_granted_in_request_order()
    {
        (ulong a, ulong b, ulong c) = (_log.Open(), _log.Open(), _log.Open());
        LockResponse first = _log.Acquire(a, 1, "invoice");
        _log.Acquire(b, 1, "invoice");
        _log.Acquire(c, 1, "invoice");

        _log.Release(a, 1);

        Assert.Equal(LockOutcome.Held, first.Outcome);
        Assert.Equal([1UL], _log.HeldBy(b));
        Assert.Empty(_log.HeldBy(c));
        LockResponse second = _log.Acquire(b, 1, "invoice");
        Assert.True(second.Fence > first.Fence, $"{second.Fence} came after {first.Fence}");
    }

    [Fact]
    public void A_failed_attempt_without_waiting_returns_the_holder()
    {
        (ulong a, ulong b) = (_log.Open("web-1"), _log.Open());
        _log.Acquire(a, 1, "invoice");

        LockResponse refused = _log.Acquire(b, 1, "invoice", waits: false);

        Assert.Equal((LockOutcome.Taken, "web-1"), (refused.Outcome, refused.Holder));
        _log.Release(a, 1);
        Assert.Empty(_log.HeldBy(b));
        Assert.Empty(_log.List());
    }

    [Fact]
    public void Acquiring_with_the_same_ticket_is_idempotent()
    {
        (ulong a, ulong b) = (_log.Open(), _log.Open());
        LockResponse once = _log.Acquire(a, 1, "invoice");

        LockResponse twice = _log.Acquire(a, 1, "invoice");

        Assert.Equal(once, twice);
        _log.Release(a, 1);
        Assert.Equal(LockOutcome.Held, _log.Acquire(b, 1, "invoice").Outcome);
    }

    [Fact]
    public void An_abandoned_request_that_arrives_late_acquires_no_lock()
    {
        (ulong a, ulong b) = (_log.Open(), _log.Open());
        _log.Release(a, 5, isUnsettled: true);

        LockResponse late = _log.Acquire(a, 5, "invoice");

        Assert.Equal(LockOutcome.TicketPassed, late.Outcome);
        Assert.Equal(LockOutcome.Held, _log.Acquire(b, 1, "invoice").Outcome);
    }

    [Fact]
    public void A_waiter_that_stops_waiting_keeps_a_lock_already_granted()
    {
        (ulong a, ulong b) = (_log.Open(), _log.Open());
        _log.Acquire(a, 1, "invoice");
        _log.Acquire(b, 1, "invoice");
        _log.Acquire(b, 2, "invoice");
        _log.Release(a, 1);

        LockResponse granted = _log.Release(b, 1, keepsHeld: true);
        LockResponse waiting = _log.Release(b, 2, keepsHeld: true);

        Assert.Equal((LockOutcome.Held, LockOutcome.Taken), (granted.Outcome, waiting.Outcome));
        Assert.Equal([1UL], _log.HeldBy(b));
    }

    [Fact]
    public void A_lease_expires_only_if_it_was_not_renewed_meanwhile()
    {
        (ulong a, ulong b) = (_log.Open(), _log.Open());
        _log.Acquire(a, 1, "invoice");
        ulong last = _log.Index;
        _log.Acquire(b, 1, "invoice");
        _log.Say(LockOperation.Renew, a);
        ulong renewed = _log.Index;

        _log.Say(LockOperation.Expire, a, last);
        ulong[] afterFirst = _log.HeldBy(a);
        _log.Say(LockOperation.Expire, a, renewed);

        Assert.Equal([1UL], afterFirst);
        Assert.Equal([1UL], _log.HeldBy(b));
        Assert.Equal(LockOutcome.OwnerGone, _log.Say(LockOperation.Renew, a).Outcome);
    }

    [Fact]
    public void A_closing_owner_is_not_granted_the_lock_it_releases()
    {
        (ulong a, ulong b) = (_log.Open(), _log.Open());
        LockResponse held = _log.Acquire(a, 1, "invoice");
        _log.Acquire(a, 2, "invoice");
        _log.Acquire(b, 1, "invoice");

        _log.Say(LockOperation.Close, a);

        Assert.Equal([1UL], _log.HeldBy(b));
        Assert.True(_log.Acquire(b, 1, "invoice").Fence > held.Fence);
        Assert.Single(Assert.Single(_log.List()).Holders);
    }

    [Fact]
    public void An_owner_is_closed_if_the_state_lost_its_last_acknowledged_command()
    {
        ulong a = _log.Open();
        _log.Acquire(a, 1, "invoice");
        byte[] copy = _log.Save();
        _log.Acquire(a, 2, "stock");
        ulong answered = _log.Index;

        _log.Load(copy);
        LockResponse renewal = _log.Say(LockOperation.Renew, a, answered);

        Assert.Equal(LockOutcome.OwnerGone, renewal.Outcome);
        Assert.Empty(_log.List());
    }

    [Fact]
    public void A_semaphore_grants_the_lowest_free_slot()
    {
        ulong a = _log.Open();
        int[] places = new int[4];
        for (int i = 0; i < places.Length; i++)
        {
            places[i] = _log.Acquire(a, (ulong)i + 1, "mail", places: 3).Place;
        }

        _log.Release(a, 2);

        Assert.Equal([0, 1, 2], places[..3]);
        LockResponse fourth = _log.Acquire(a, 4, "mail", places: 3);
        Assert.Equal((LockOutcome.Held, 1), (fourth.Outcome, fourth.Place));
        Assert.Equal(LockOutcome.Held, _log.Acquire(a, 5, "mail").Outcome);
    }

    [Fact]
    public void The_number_of_waiters_is_limited()
    {
        ulong a = _log.Open();
        for (ulong ticket = 0; ticket <= LockLimits.WaitersMax; ticket++)
        {
            _log.Acquire(a, ticket, "invoice");
        }

        LockResponse last = _log.Acquire(a, LockLimits.WaitersMax + 1, "invoice");

        Assert.Equal(LockOutcome.LineFull, last.Outcome);
        Assert.Equal(LockLimits.WaitersMax, Assert.Single(_log.List()).Waiting);
    }

    [Fact]
    public void A_malformed_command_is_rejected_and_changes_nothing()
    {
        ulong a = _log.Open();
        _log.Acquire(a, 1, "invoice");
        byte[] whole = new LockCommand
        {
            Operation = LockOperation.Acquire,
            Owner = a,
            Ticket = 2,
            Key = new LockKey(false, "invoice"),
            Places = 1,
        }
            .Encode()[1..]
            .ToArray();
        byte[] before = _log.Save();

        for (int length = 0; length < whole.Length; length++)
        {
            Assert.Equal(
                LockOutcome.NotUnderstood,
                LockResponse.Read(_log.Apply(whole.AsSpan(0, length)).Span).Outcome
            );
        }

        Assert.Equal(LockOutcome.NotUnderstood, LockResponse.Read(_log.Apply([.. whole, 0]).Span).Outcome);
        Assert.Equal(before, _log.Save());
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_commands_never_exceed_capacity_or_leave_waiters_on_a_free_lock(ulong seed)
    {
        var random = new SeededRandom(seed);
        List<ulong> owners = [.. Enumerable.Range(0, 5).Select(_ => _log.Open())];
        var highest = new Dictionary<(string Name, int Place), long>();
        for (int step = 0; step < 3000; step++)
        {
            int who = random.Next(0, owners.Count - 1);
            (ulong owner, ulong ticket) = (owners[who], (ulong)random.Next(0, 6));
            int places = random.Next(0, 1) * 3;
            switch (random.Next(0, 9))
            {
                case < 5:
                    _log.Acquire(owner, ticket, $"n{random.Next(0, 2)}", random.Next(0, 1) == 0, places);
                    break;
                case < 9:
                    _log.Release(owner, ticket, isUnsettled: false, keepsHeld: random.Next(0, 3) == 0);
                    break;
                default:
                    _log.Say(LockOperation.Close, owner);
                    owners[who] = _log.Open();
                    break;
            }

            foreach (LockInfo info in _log.List())
            {
                int most = info.IsSemaphore ? 3 : 1;
                bool isFull = info.Holders.Length == most;
                Assert.True(isFull || (info.Waiting == 0 && info.Holders.Length is > 0 and < 4), $"{info} at {step}");
                Assert.Distinct(info.Holders.Select(static holder => holder.Place));
                foreach (LockHolder holder in info.Holders)
                {
                    (string, int) place = ($"{info.IsSemaphore}{info.Name}", holder.Place);
                    Assert.True(holder.Fence.Value >= highest.GetValueOrDefault(place), $"{info} at {step}");
                    highest[place] = holder.Fence.Value;
                }
            }

            if (step % 500 == 0)
            {
                byte[] saved = _log.Save();
                _log.Load(saved);
                Assert.Equal(saved, _log.Save());
            }
        }
    }
}
