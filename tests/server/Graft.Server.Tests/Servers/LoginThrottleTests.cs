using System.Net;

namespace Graft.Server.Tests;

public sealed class LoginThrottleTests
{
    private static readonly TimeSpan Patience = LoginThrottle.WaitMax;

    private readonly StillClock _time = new();

    [Fact]
    public void Repeated_failures_increase_the_delay_up_to_a_limit()
    {
        List<string> told = [];
        var brake = new LoginThrottle(_time) { Slowed = told.Add };
        double[] waits = [.. Enumerable.Range(0, 14).Select(_ => Fail(brake, "1.2.3.4", "ada"))];

        Assert.Equal([0, 0, 0, 0, 0, 0.25, 0.5, 1, 2, 4, 5, 5, 5, 5], waits);
        Assert.Equal(["5 logins as 'ada' from 1.2.3.4 have failed; further attempts are delayed."], told);
    }

    [Fact]
    public void Concurrent_attempts_are_delayed_cumulatively()
    {
        var brake = new LoginThrottle(_time);
        for (int i = 0; i < 6; i++)
        {
            Fail(brake, "1.2.3.4", "ada");
        }

        double[] waits = [.. Enumerable.Range(0, 4).Select(_ => Wait(brake, "1.2.3.4", "ada"))];

        Assert.Equal([0.5, 1, 1.5, 2], waits);
    }

    [Fact]
    public void Throttling_is_per_address_and_user_and_resets_on_success()
    {
        var brake = new LoginThrottle(_time);
        for (int i = 0; i < 8; i++)
        {
            Fail(brake, "1.2.3.4", "ada");
        }

        Assert.Equal(0, Wait(brake, "5.6.7.8", "ada"));
        Assert.Equal(0, Wait(brake, "1.2.3.4", "bob"));
        brake.RecordAttempt("1.2.3.4", "ada", isProved: true);
        Assert.Equal(0, Wait(brake, "1.2.3.4", "ada"));
    }

    [Fact]
    public void Password_spraying_is_throttled_without_delaying_known_users()
    {
        var brake = new LoginThrottle(_time);
        brake.RecordAttempt("1.2.3.4", "bob", isProved: true);
        double[] waits = [.. Enumerable.Range(0, 60).Select(i => Fail(brake, "1.2.3.4", $"user{i}"))];

        Assert.All(waits[..50], static wait => Assert.Equal(0, wait));
        Assert.All(waits[51..], static wait => Assert.True(wait > 0.2));

        // Authenticating to one account does not lift the throttle for others.
        brake.RecordAttempt("1.2.3.4", "mine", isProved: true);
        Assert.True(Wait(brake, "1.2.3.4", "user99") > 0);
        Assert.Equal(0, Wait(brake, "1.2.3.4", "bob"));
    }

    [Fact]
    public void The_delay_is_bounded_after_any_number_of_failures()
    {
        var brake = new LoginThrottle(_time);
        for (int i = 0; i < 1000; i++)
        {
            brake.RecordAttempt("1.2.3.4", $"user{i % 100}", isProved: false);
        }

        Assert.Equal(LoginThrottle.WaitMax.TotalSeconds, Wait(brake, "1.2.3.4", "ada"));
        Assert.Equal(LoginThrottle.WaitMax.TotalSeconds, Wait(brake, "1.2.3.4", "user1"));
    }

    [Fact]
    public void Waiting_attempts_are_limited_per_user()
    {
        var brake = new LoginThrottle(_time);
        for (int i = 0; i < 8; i++)
        {
            Fail(brake, "1.2.3.4", "ada");
        }

        LoginThrottle.Count?[] waiting =
        [
            .. Enumerable
                .Range(0, LoginThrottle.WaitingMax)
                .Select(_ => brake.Enter("1.2.3.4", "ada", Patience)!.Value.Count),
        ];

        Assert.Null(brake.Enter("1.2.3.4", "ada", Patience));
        Assert.NotNull(brake.Enter("1.2.3.4", "bob", Patience));
        brake.Leave(waiting[0]);
        Assert.NotNull(brake.Enter("1.2.3.4", "ada", Patience));
    }

    [Fact]
    public void Control_characters_in_user_names_are_escaped_in_the_log()
    {
        List<string> told = [];
        var brake = new LoginThrottle(_time) { Slowed = told.Add };
        for (int i = 0; i < 5; i++)
        {
            brake.RecordAttempt("1.2.3.4", "x'\n2026 fatal\e[31m\u2028\u202e", isProved: false);
        }

        Assert.Equal(
            [
                @"5 logins as 'x'\u000a2026 fatal\u001b[31m\u2028\u202e' from 1.2.3.4 have failed; further "
                    + @"attempts are delayed.",
            ],
            told
        );
    }

    [Fact]
    public void Addresses_in_one_IPv6_network_share_a_bucket()
    {
        Assert.Equal(
            LoginThrottle.AddressKeyOf(IPAddress.Parse("2001:db8::1")),
            LoginThrottle.AddressKeyOf(IPAddress.Parse("2001:db8::ffff:2"))
        );
        Assert.NotEqual(
            LoginThrottle.AddressKeyOf(IPAddress.Parse("2001:db8::1")),
            LoginThrottle.AddressKeyOf(IPAddress.Parse("2001:db8:0:1::1"))
        );
        Assert.Equal(
            LoginThrottle.AddressKeyOf(IPAddress.Parse("10.0.0.1")),
            LoginThrottle.AddressKeyOf(IPAddress.Parse("::ffff:10.0.0.1"))
        );
    }

    private static double Wait(LoginThrottle brake, string place, string name)
    {
        (TimeSpan wait, LoginThrottle.Count? count) = brake.Enter(place, name, Patience)!.Value;
        brake.Leave(count);
        return wait.TotalSeconds;
    }

    // Waits for the required delay, then records a failed attempt.
    private double Fail(LoginThrottle brake, string place, string name)
    {
        double wait = Wait(brake, place, name);
        _time.Advance(TimeSpan.FromSeconds(wait));
        brake.RecordAttempt(place, name, isProved: false);
        return wait;
    }
}
